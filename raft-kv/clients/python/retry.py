"""Retries a write whose outcome is unknown, without applying it twice.

After a timeout or a lost connection, a client cannot know whether its write took effect. So each
request has a unique id, and the transaction that does the work also writes a key with this id.
A second attempt finds the key and does nothing.
"""

import asyncio
import sys
from urllib.parse import urlsplit

import aetcd

PREFIX = b"examples/python/retry/"
COUNTER = PREFIX + b"counter"


# ANCHOR: add
async def add(client, request_id, amount):
    """Adds to the counter, exactly once for each id."""
    done = PREFIX + b"done/" + request_id
    while True:
        try:
            if await try_to_add(client, done, amount):
                return
            # Otherwise, another client changed the counter after we read it.
        except (aetcd.ConnectionFailedError, aetcd.ConnectionTimeoutError):
            # The write may have taken effect. If so, the next attempt finds out.
            await asyncio.sleep(0.1)
# ANCHOR_END: add


# ANCHOR: try_to_add
async def try_to_add(client, done, amount):
    """Returns whether this attempt or an earlier one applied the request."""
    found = await client.get(COUNTER)
    counter, revision = (int(found.value), found.mod_revision) if found else (0, 0)
    # No client retries after an hour, so the request's key can expire then.
    lease = await client.lease(3600)
    txn = client.transactions
    succeeded, _ = await client.transaction(
        compare=[txn.create(done) == 0, txn.mod(COUNTER) == revision],
        success=[
            txn.put(COUNTER, str(counter + amount).encode()),
            txn.put(done, b"", lease=lease),
        ],
        failure=[],
    )
    # Look before revoking: if a proxy has repeated the transaction, the key has this lease.
    if succeeded or await client.get(done) is not None:
        return True
    await lease.revoke()
    return False
# ANCHOR_END: try_to_add


async def main():
    endpoint = urlsplit(sys.argv[1])
    async with aetcd.Client(endpoint.hostname, endpoint.port) as client:
        await client.delete_prefix(PREFIX)
        await add(client, b"request-1", 5)
        # Retry, as if the first answer had been lost.
        await add(client, b"request-1", 5)
        await add(client, b"request-2", 3)
        counter = int((await client.get(COUNTER)).value)
        print(f"5 was sent twice, 3 once: the counter is {counter}")
        assert counter == 8


asyncio.run(main())
