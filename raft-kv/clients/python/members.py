"""Names all members in one target, so that gRPC connects to another one if its member fails.

Such a target needs IPv4 addresses, not host names. For IPv6, write `ipv6:[::1]:2379,...`.
With TLS, also set gRPC's option `grpc.ssl_target_name_override` to a name in every member's
certificate.
"""

import asyncio
import sys
from socket import gethostbyname
from urllib.parse import urlsplit

import aetcd  # type: ignore[import-not-found, unused-ignore]

KEY = b"examples/python/members"


async def main() -> None:
    endpoint = urlsplit(sys.argv[1])
    async with aetcd.Client(endpoint.hostname, endpoint.port) as client:
        urls = [urlsplit(url) async for member in client.members() for url in member.client_urls]
    addresses = [f"{gethostbyname(str(url.hostname))}:{url.port}" for url in [endpoint, *urls]]

    # aetcd joins its two arguments with a colon.
    target = "ipv4:" + ",".join(addresses)
    host, port = target.rsplit(":", 1)
    async with aetcd.Client(host, int(port)) as client:
        await client.put(KEY, b"written")
        assert (await client.get(KEY)).value == b"written"
    print(f"wrote and read a key through {target}")


asyncio.run(main())
