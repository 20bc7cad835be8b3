"""Writes keys and files, and proves that no acknowledged write is lost."""

import concurrent.futures
import os
import sys
import threading
import time

import boto3
import botocore.config
import botocore.exceptions
import redis

from cluster import SLOWNESS, wait_until

os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
BROKEN_CONNECTION = (redis.ConnectionError, redis.TimeoutError, botocore.exceptions.ConnectionError,
                     botocore.exceptions.HTTPClientError)


class Traffic:
    """Writes during a `with` statement. A connection may break, but no node may refuse a write."""

    def __init__(self, host, password, access_key, secret_key, authority=None):
        self.redis = redis.Redis(host, password=password, socket_timeout=10, ssl=bool(authority),
                                 ssl_ca_certs=authority, ssl_check_hostname=True)
        self.s3 = boto3.client(
            "s3", endpoint_url=f"{'https' if authority else 'http'}://{host}:9000",
            verify=authority, region_name="us-east-1", aws_access_key_id=access_key,
            aws_secret_access_key=secret_key,
            config=botocore.config.Config(retries={"max_attempts": 0}, proxies={}, read_timeout=10,
                                          connect_timeout=2, s3={"addressing_style": "path"}))
        self.written = []
        self.is_over = threading.Event()

    def write(self):
        name = os.urandom(8).hex()
        if len(self.written) % 3 == 0:
            self.redis.connection_pool.disconnect()  # so that every node gets writes
        self.redis.set(name, name)
        self.s3.put_object(Bucket="files", Key=name, Body=name.encode() * 1000)
        self.written.append(name)

    def verify(self):
        for name in self.written:
            assert self.redis.get(name) == name.encode(), f"the key {name} is lost"
            body = self.s3.get_object(Bucket="files", Key=name)["Body"].read()
            assert body == name.encode() * 1000, f"the file {name} differs"

    def keep_writing(self):
        began = last = time.monotonic()
        broken = pause = 0
        while not self.is_over.wait(0.1) and time.monotonic() < began + 600:
            try:
                self.write()
                pause, last = max(pause, time.monotonic() - last), time.monotonic()
            except BROKEN_CONNECTION:
                broken += 1
        print(f"{len(self.written)} keys and as many files, {broken} broken connections, "
              f"longest pause {pause:.1f} s", file=sys.__stdout__, flush=True)
        assert pause < 5 * SLOWNESS, f"the writes stood still for {pause:.1f} s"

    def wait_for_progress(self):
        count = len(self.written)
        wait_until(lambda: len(self.written) > count + 5 or self.writer.done(), "writes go on")

    def __enter__(self):
        self.is_over.clear()
        self.writer = concurrent.futures.ThreadPoolExecutor(1).submit(self.keep_writing)
        return self

    def __exit__(self, kind, *_):
        try:
            if kind is None:
                self.wait_for_progress()
        finally:
            self.is_over.set()
        self.writer.result()
        if kind is None:
            self.verify()
