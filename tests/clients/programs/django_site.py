"""Django's cache and sessions, with django-redis: django_site.py PORT. It erases the database."""

import concurrent.futures
import sys

from django.conf import settings
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import cache

from steps import PATIENCE, expect, lose_a_node, wait_until


def visit(number):
    """Does what a view might do. Returns the key of the new session."""
    session = SessionStore()
    session["visitor"] = number
    session.save()
    cache.incr("visits")
    page = {f"{part}:{number}": [part, number] for part in ("head", "body", "foot")}
    cache.set_many(page)
    expect(cache.get_many(page), page)
    return session.session_key


def main():
    settings.configure(SECRET_KEY="test", CACHES={"default": {
        "BACKEND": "django_redis.cache.RedisCache",
        "LOCATION": f"redis://127.0.0.1:{sys.argv[1]}"}})
    expect([cache.add("visits", 0), cache.add("visits", 7)], [True, False])
    cache.set("news", "brief", timeout=0.5)
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        visits = [pool.submit(visit, number) for number in range(60)]
        visits[10].result()
        lose_a_node()
        visits += [pool.submit(visit, number) for number in range(60, 100)]
    expect([SessionStore(each.result())["visitor"] for each in visits], list(range(100)))
    expect(cache.get("visits"), 100)
    with cache.lock("report", timeout=PATIENCE):
        expect(cache.lock("report").acquire(blocking=False), False)
    wait_until(lambda: cache.get("news") is None, "the expiry")
    expect(cache.delete_many([f"head:{number}" for number in range(100)]), 100)
    expect(cache.delete_pattern("body:*", itersize=1000), 100)
    expect(list(cache.get_many(["head:1", "body:1", "foot:1"])), ["foot:1"])
    cache.clear()
    expect(cache.keys("*"), [])
    print("done")


if __name__ == "__main__":
    main()
