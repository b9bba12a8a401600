"""The tests of madkv-redis, and the programs with Redis client libraries that they run."""

import os

HERE = os.path.dirname(os.path.abspath(__file__))
