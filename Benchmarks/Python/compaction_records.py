"""The records of compaction_load.py: a changelog of a shop's orders in JSON, the same in every run."""

import functools
import json
import random
import uuid
from collections.abc import Iterator
from typing import NamedTuple

SEED = 1
# Making each order anew would take most of a run. One recurs only after 45 MB, which no codec's window spans.
DISTINCT_ORDERS = 50_000
PRODUCTS = 200
STATES = ["created", "paid", "packed", "shipped", "delivered", "returned"]
NAMES = "Adams Berg Costa Dubois Evans Fischer Garcia Hansen Ito Jones Kim Lopez Meyer Novak Olsen Patel".split()
CITIES = [("Berlin", "DE"), ("Lyon", "FR"), ("Madrid", "ES"), ("Milan", "IT"), ("Porto", "PT"), ("Vienna", "AT")]
COLOURS = "black blue green grey red white".split()
GOODS = "backpack blanket bottle chair jacket kettle lamp notebook shirt towel".split()


class Record(NamedTuple):
    key: bytes
    value: bytes


def make_order(generator: random.Random) -> dict[str, object]:
    name = generator.choice(NAMES)
    city, country = generator.choice(CITIES)
    items = [make_item(generator) for _ in range(generator.randint(1, 5))]
    return {
        "event_id": str(uuid.UUID(int=generator.getrandbits(128), version=4)),
        "trace_id": f"{generator.getrandbits(128):032x}",
        "status": generator.choice(STATES),
        "updated_at": f"2026-03-14T09:{generator.randrange(60):02}:{generator.randrange(60):02}Z",
        "customer": {
            "id": generator.randrange(1_000_000),
            "name": name,
            "email": f"{name.lower()}{generator.randrange(100)}@example.com",
            "accepts_marketing": generator.random() < 0.3,
        },
        "shipping_address": {
            "street": f"{generator.choice(NAMES)} Street {generator.randint(1, 200)}",
            "postal_code": f"{generator.randrange(100_000):05}",
            "city": city,
            "country": country,
        },
        "items": items,
        "payment": {"method": generator.choice(["card", "invoice", "wallet"]), "currency": "EUR", "refunded": False},
        "source": {"service": "order-service", "version": "2.14.1", "host": f"orders-{generator.randrange(8)}"},
    }


def make_item(generator: random.Random) -> dict[str, object]:
    product = generator.randrange(PRODUCTS)
    return {
        "sku": f"SKU-{10_000 + product}",
        "title": f"{COLOURS[product % len(COLOURS)]} {GOODS[product % len(GOODS)]}",
        "quantity": generator.randint(1, 3),
        "unit_price_cents": 499 + 50 * product,
        "tax_rate": 0.19,
        "discount_code": None,
        "gift_wrap": generator.random() < 0.1,
    }


@functools.cache
def order_fields() -> list[bytes]:
    """Returns objects of JSON without their opening brace, so that a record can put its own fields first."""
    generator = random.Random(SEED)
    return [json.dumps(make_order(generator), separators=(",", ":")).encode()[1:] for _ in range(DISTINCT_ORDERS)]


def changelog(size: int, updates_percent: int) -> Iterator[Record]:
    """Yields `size` bytes of values. An update takes any earlier key with the same chance."""
    generator = random.Random(SEED)
    fields = order_fields()
    keys = 0
    number = 0
    while size > 0:
        if keys and generator.random() * 100 < updates_percent:
            key = b"order-%09d" % generator.randrange(keys)
        else:
            key = b"order-%09d" % keys
            keys += 1
        value = b'{"order_id":"%b","sequence":%d,%b' % (key, number, fields[number % DISTINCT_ORDERS])
        yield Record(key, value)
        number += 1
        size -= len(value)
