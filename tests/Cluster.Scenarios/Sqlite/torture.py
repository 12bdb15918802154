"""The writers and the oracle of SqliteTortureScenarios. They share no code with the product.

Every transaction hashes the whole content of the database, stores the digest in the table `clock`, and appends
"digest parent" to the ledger before it commits. The committed history is the chain of parents from the live database.

    torture.py write DATABASE LEDGER SEED      eight writers; each byte on standard input is one step of one of them
    torture.py check DATABASE LEDGER COPY...   prints the commit number of each file, or fails
"""
import hashlib
import os
import random
import signal
import sqlite3
import sys
import threading

WRITERS = 8
EXPECTED_ERRORS = ("locked", "locking protocol", "full", "disk I/O error", "unable to open")


def digest_of(db):
    content = [db.execute("SELECT number, parent FROM clock").fetchall()]
    for kind, name, sql in db.execute("SELECT type, name, sql FROM sqlite_master WHERE name != 'clock' ORDER BY name").fetchall():
        content.append(sql)
        if kind == "table":
            content += [(hashlib.sha1(row[0]).digest(), row[1:]) for row in db.execute(f"SELECT * FROM {name} ORDER BY id")]
    return hashlib.sha1(repr(content).encode()).hexdigest()


def change(db):
    table, rest = f"t{random.randrange(4)}", random.randrange(3)
    db.execute(f"CREATE TABLE IF NOT EXISTS {table}(v BLOB, id INTEGER PRIMARY KEY, n INTEGER)")
    statements = {
        f"INSERT INTO {table}(v, n) VALUES(randomblob({random.choice([10, 100, 900, 5000, 40000])}), random())": 24,
        f"UPDATE {table} SET v = randomblob(length(v)), n = random() WHERE id % 3 = {rest}": 8,
        f"DELETE FROM {table} WHERE id % 3 = {rest}": 3,
        f"CREATE INDEX IF NOT EXISTS {table}_n ON {table}(n)": 1,
        f"DROP INDEX IF EXISTS {table}_n": 1,
        f"ALTER TABLE {table} ADD COLUMN c{os.urandom(6).hex()} DEFAULT {rest}": 1,
        f"DROP TABLE {table}": 1,
    }
    db.execute(random.choices(list(statements), statements.values())[0])


def transaction(db, ledger):
    db.execute("BEGIN IMMEDIATE")
    for _ in range(random.randint(1, 5)):
        change(db)
    if random.random() < 0.1:
        db.execute("ROLLBACK")
        return "rollback"
    [(number, parent)] = db.execute("UPDATE clock SET number = number + 1, parent = digest RETURNING number, parent").fetchall()
    digest = digest_of(db)
    db.execute("UPDATE clock SET digest = ?", (digest,))
    os.write(ledger, f"\n{digest} {parent}".encode())
    db.execute("COMMIT")
    return f"commit {number}"


def step(db, ledger):
    choice = random.random()
    db.execute(f"PRAGMA busy_timeout = {50 if choice < 0.15 else 5000}")
    if choice < 0.15:
        mode = random.choice(["PASSIVE", "FULL", "RESTART", "TRUNCATE"])
        [(busy, _, _)] = db.execute(f"PRAGMA wal_checkpoint({mode})").fetchall()
        return "checkpoint-busy" if busy else f"checkpoint-{mode}"
    if choice < 0.19:
        db.execute("VACUUM")
        return "vacuum"
    return transaction(db, ledger)


def connect(path):
    db = sqlite3.connect(path, isolation_level=None)
    db.execute(f"PRAGMA synchronous = {random.choice(['OFF', 'OFF', 'FULL'])}")
    db.execute(f"PRAGMA wal_autocheckpoint = {random.choice([0, 20, 1000])}")
    db.execute(f"PRAGMA journal_size_limit = {random.choice([-1, 0])}")
    db.execute(f"PRAGMA cache_size = {random.choice([1, 2000])}")  # a small cache spills uncommitted frames
    return db


def kill_soon(sql):
    if sql.startswith(("COMMIT", "VACUUM", "PRAGMA wal_checkpoint")):
        threading.Timer(random.random() / 2000, os.kill, (os.getpid(), signal.SIGKILL)).start()


def writer(path, ledger):
    db = None
    while order := os.read(0, 1):
        try:
            db = db or connect(path)
            db.set_trace_callback(kill_soon if order == b"k" else None)
            outcome = step(db, ledger)
        except sqlite3.OperationalError as error:
            if not any(text in str(error) for text in EXPECTED_ERRORS):
                raise
            outcome = "rejected"
        if order == b"k":
            os.kill(os.getpid(), signal.SIGKILL)
        if db and (outcome == "rejected" or random.random() < 0.1):
            db.close()
            db = None
        os.write(1, f"{outcome}\n".encode())


def write(path, ledger_path, seed):
    assert sqlite3.sqlite_version_info >= (3, 51, 3), "older versions can corrupt a WAL under concurrent checkpoints"
    ledger = os.open(ledger_path, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    seeds = random.Random(seed)

    def fork():
        own_seed = seeds.random()
        if os.fork() == 0:
            random.seed(own_seed)
            writer(path, ledger)
            os._exit(0)

    for _ in range(WRITERS):
        fork()
    for _ in range(WRITERS):
        while os.WIFSIGNALED(status := os.wait()[1]):
            os.write(1, b"writer-killed\n")
            fork()
        if status != 0:
            os.write(1, b"failed\n")


def read_state(path):
    db = sqlite3.connect(path, timeout=90)
    assert (result := db.execute("PRAGMA integrity_check").fetchall()) == [("ok",)], f"{path}: {result}"
    [(number, digest)] = db.execute("SELECT number, digest FROM clock").fetchall()
    assert number == 0 or digest_of(db) == digest, f"{path}: the content is not that of commit {number}"
    db.close()
    return number, digest


def check(path, ledger_path, *copies):
    with open(ledger_path) as ledger:
        parents = dict(line.strip().partition(" ")[::2] for line in ledger)
    history = [read_state(path)[1]]
    while history[-1] != "start":
        history.append(parents[history[-1]])
    for copy in (path, *copies):
        number, digest = read_state(copy)
        assert number < len(history) and history[-1 - number] == digest, f"{copy}: its commit {number} was never committed"
        print(number)


{"write": write, "check": check}[sys.argv[1]](*sys.argv[2:])
