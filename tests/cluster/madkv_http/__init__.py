"""The tests of madkv-http."""
