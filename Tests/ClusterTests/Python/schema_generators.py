"""Random schemas with every type, and random values for them."""

import datetime
import decimal
import itertools
import math
import random
import struct
import uuid

from google.protobuf.descriptor import FieldDescriptor

decimal.getcontext().prec = 100
NAMES = (f"N{number}" for number in itertools.count())
SCALARS = "int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string bytes float double".split()
WELL_KNOWN = ("Any Timestamp Duration Empty FieldMask Struct Value ListValue DoubleValue FloatValue Int64Value UInt64Value Int32Value "
              "UInt32Value BoolValue StringValue BytesValue").split()


def integer(bits, signed=True):
    low = -(1 << bits - 1) if signed else 0
    return random.choice([0, 1, low, low + (1 << bits) - 1, low + random.getrandbits(bits), random.getrandbits(random.randrange(bits))])


def real(code):
    return random.choice([0.0, 1.5, math.inf, -math.inf] + [n for n in struct.unpack(f"8{code}", random.randbytes(8 * struct.calcsize(code))) if n == n])


def text():
    return "".join(random.choices('ab <>"\\\n\0\x1bé\u2028語😀', k=random.randrange(8)))


def moment(unit=1, zone=None):
    return datetime.datetime(2, 1, 1, tzinfo=zone) + datetime.timedelta(seconds=random.randrange(9990 * 365 * 86400), microseconds=random.randrange(0, 10**6, unit))


def few():
    return range(random.randrange(3))


def avro_leaves():
    """Pairs of a schema and a function that makes its values."""
    def logical(base, name, /, **more):
        return {"type": base, "logicalType": name, **more}

    def number():
        return decimal.Decimal(integer(120)).scaleb(-scale)

    scale = random.randrange(39)
    return [
        ("null", lambda: None), ("boolean", lambda: random.random() < 0.5), ("int", lambda: integer(32)), ("long", lambda: integer(64)),
        ("float", lambda: real("f")), ("double", lambda: real("d")), ("string", text), ("bytes", lambda: random.randbytes(random.randrange(6))),
        ({"type": "fixed", "name": next(NAMES), "size": 3}, lambda: random.randbytes(3)),
        ({"type": "enum", "name": next(NAMES), "symbols": list("ABC")}, lambda: random.choice("ABC")),
        (logical("bytes", "decimal", precision=38, scale=scale), number),
        (logical("fixed", "decimal", precision=38, scale=scale, name=next(NAMES), size=17), number),
        (logical("string", "uuid"), lambda: uuid.UUID(int=random.getrandbits(128))), (logical("int", "date"), lambda: moment().date()),
        (logical("int", "time-millis"), lambda: moment(1000).time()), (logical("long", "time-micros"), lambda: moment().time()),
        (logical("long", "timestamp-millis"), lambda: moment(1000, datetime.UTC)), (logical("long", "timestamp-micros"), lambda: moment(1, datetime.UTC)),
        (logical("long", "local-timestamp-millis"), lambda: moment(1000)), (logical("long", "local-timestamp-micros"), moment)]


def avro_record(types, name):
    return ({"type": "record", "name": name, "fields": [{"name": f"f{n}", "type": schema} for n, (schema, _) in enumerate(types)]},
            lambda: {f"f{n}": make() for n, (_, make) in enumerate(types)})


def avro_type(kind, depth=3):
    def inner(kinds=("leaf", "array", "map", "record", "union")):
        return avro_type(random.choice(kinds) if depth else "leaf", depth - 1)

    if kind == "leaf":
        return random.choice(avro_leaves())
    if kind == "record":
        return avro_record([inner() for _ in few()], next(NAMES))
    if kind == "union":
        branches = [inner(["leaf"] * 4 + ["array", "map", "record"]) for _ in range(random.randint(1, 5))]
        branches = {schema if isinstance(schema, str) else schema.get("name", schema["type"]): (schema, make) for schema, make in branches}

        def choose():
            label = random.choice(list(branches))
            return f"shop.{label}" if label[0] == "N" else label, branches[label][1]()

        return [schema for schema, _ in branches.values()], choose
    schema, make = inner()
    if kind == "array":
        return {"type": "array", "items": schema}, lambda: [make() for _ in few()]
    return {"type": "map", "values": schema}, lambda: {text(): make() for _ in few()}


def proto_files(package, syntax):
    """Three files by name, each importing the one before it."""
    numbers = iter(random.sample(range(1, 3000), 500))
    types = SCALARS + ["Kind", "Order", "Order.Line", "Shared", f".{package}.Other", "google.type.Money"] + [f"google.protobuf.{name}" for name in WELL_KNOWN]
    plain = "optional" if syntax == "proto2" else ""

    def field(label, kind, options=""):
        number = next(numbers)
        return f"{label} {kind} field_n{number} = {number}{options};\n"

    def fields(kinds):
        return "".join(field(random.choice([plain, "optional", "repeated"]), kind) for kind in kinds)

    head = f'syntax = "{syntax}";\npackage {package};\n'
    imports = "".join(f'import "google/protobuf/{name}.proto";\n' for name in "any timestamp duration empty field_mask struct wrappers".split())
    return {
        f"{package}/base.proto": f"{head} message Base {{ {fields(SCALARS)} }}",
        f"{package}/shared.proto": f'{head} import "{package}/base.proto"; message Shared {{ {fields(["Base"])} }}',
        f"{package}/order.proto": f"""{head}{imports} import "google/type/money.proto"; import "{package}/shared.proto";
            enum Kind {{ NONE = 0; SOME = 5; LESS = -1; }}
            message Order {{
              message Line {{ {fields(random.sample(types, 5))} }}
              {fields(types)} {field("repeated", "sint64", " [packed = true]")} {field("repeated", "float", " [packed = false]")}
              oneof choice {{ {"".join(field("", kind) for kind in random.sample(types, 4))} }}
              {"".join(field("", f"map<{key}, {random.choice(types)}>") for key in SCALARS[:12])}
            }}
            message Other {{ {fields(random.sample(types, 5))} }}"""}


def proto_scalar(field):
    if field.enum_type:
        return random.choice(field.enum_type.values).number
    return {
        FieldDescriptor.CPPTYPE_INT32: lambda: integer(32), FieldDescriptor.CPPTYPE_INT64: lambda: integer(64),
        FieldDescriptor.CPPTYPE_UINT32: lambda: integer(32, False), FieldDescriptor.CPPTYPE_UINT64: lambda: integer(64, False),
        FieldDescriptor.CPPTYPE_FLOAT: lambda: real("f"), FieldDescriptor.CPPTYPE_DOUBLE: lambda: real("d"),
        FieldDescriptor.CPPTYPE_BOOL: lambda: random.random() < 0.5, FieldDescriptor.CPPTYPE_STRING: lambda: text().encode()}[field.cpp_type]()


def fill(message, packed, depth=0):
    """`packed` is the class of the messages that go into an Any."""
    message.SetInParent()
    match message.DESCRIPTOR.name:
        case "Any":
            message.Pack(fill(packed(), packed))
        case "Timestamp":
            message.FromDatetime(moment(random.choice([1, 1000, 10**6])))
        case "Duration":
            message.FromNanoseconds(integer(64))
        case "FieldMask":
            message.paths.extend("a.b_c" for _ in few())
        case "Struct":
            message.update({text(): [None, 1.5, {"a": True}] for _ in few()})
        case "ListValue":
            message.extend(text() for _ in few())
        case "Value":
            setattr(message, *random.choice([("null_value", 0), ("number_value", 0.0), ("string_value", text()), ("bool_value", False)]))
        case _:
            for field in message.DESCRIPTOR.fields:
                if random.random() < 0.8 / (1 + depth**2):
                    fill_field(message, field, packed, depth + 1)
    return message


def fill_field(message, field, packed, depth):
    place = getattr(message, field.name)
    if field.message_type and field.message_type.GetOptions().map_entry:
        key, value = field.message_type.fields
        for _ in few():
            if value.message_type:
                fill(place[proto_scalar(key)], packed, depth)
            else:
                place[proto_scalar(key)] = proto_scalar(value)
    elif field.message_type:
        for inner in [place.add() for _ in few()] if field.is_repeated else [place]:
            fill(inner, packed, depth)
    elif field.is_repeated:
        place.extend(proto_scalar(field) for _ in few())
    else:
        setattr(message, field.name, proto_scalar(field))
