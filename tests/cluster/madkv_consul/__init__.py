"""Tests of the routes that madkv-http serves at --consul_listen."""
