"""The Python side of ApplicationProcess: python PROGRAM WRITER_PORT READER_PORT IDENTITY"""
import os
import sys


def url_of(port):
    return f"redis://127.0.0.1:{port}/{os.environ['DATABASE']}"


def value_of(item):
    return f"item-{item}"


def report(kind, text):
    # One write, because a worker's processes share this pipe.
    os.write(1, f"{kind} {'' if text is None else text}".replace("\n", " ").encode() + b"\n")


def expect(what, expected, actual):
    if expected != actual:
        report("wrong", f"{what}: {actual} instead of {expected}")


def serve(**handlers):
    for line in sys.stdin:
        request, number = line.split()
        try:
            report("ok", handlers[request](int(number)))
        except Exception as failure:
            report("failed", f"{type(failure).__name__}: {failure}")
