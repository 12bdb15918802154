"""Two instances of a site share Django's own Redis cache."""
import sys

from django.conf import settings
from django.core.cache import caches

from scenario import expect, serve, value_of

settings.configure(CACHES={
    name: {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": f"redis://127.0.0.1:{port}", "TIMEOUT": 3600}
    for name, port in zip(["default", "reader"], sys.argv[1:3])
})
writer, reader = caches["default"], caches["reader"]


def put(item):
    if item % 2 == 0:
        writer.set(item, value_of(item))
    else:
        writer.set_many({item: value_of(item), f"page-{item}": {"items": [item]}})


def tour(number):
    visits, page = f"visits-{number}", f"tour-{number}"
    expect("the first add", True, writer.add(visits, 1))
    expect("the second add", False, reader.add(visits, 5))
    expect("incr", 11, reader.incr(visits, 10))
    expect("get_or_set", "text", writer.get_or_set(page, "text"))
    expect("touch", True, writer.touch(page, None))
    expect("get_many", {visits: 11, page: "text"}, reader.get_many([visits, page, "missing"]))
    writer.delete_many([visits, page])
    expect("a deleted key is there", False, reader.has_key(page))


serve(put=put, get=reader.get, tour=tour, clear=lambda _: writer.clear())
