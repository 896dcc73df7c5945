"""Leader election through an existing lock service: one interface for expiring locks, and a back end per service.

`service` is the interface, and each back end is the module that is named after its service. Their helpers are in
`common` and `drivers`. `urls` and `addresses` turn a URL into a client, and `transport` connects one to a replica.
"""

from typing import Final

from oneleader.runtime.protocol.process import Name

SERVICE: Final = Name("lock_service", 0)
"""The process in a spec that represents the lock service."""
