"""Errors of the mock Lease API, in the form of Kubernetes Status objects."""

from collections.abc import Mapping
from typing import Any

GROUP = "coordination.k8s.io"


class ApiError(Exception):
    """A rejected request. `causes` maps each offending field to its problem."""

    def __init__(self, code: int, reason: str, message: str, causes: Mapping[str, str] | None = None) -> None:
        super().__init__(message)
        self.code, self.reason, self.causes = code, reason, causes or {}

    def to_status(self) -> dict[str, Any]:
        status = make_status("Failure") | {"message": str(self), "code": self.code}
        if self.reason:
            status["reason"] = self.reason
        if self.causes:
            status["details"] = {"causes": [{"field": name, "message": text} for name, text in self.causes.items()]}
        return status


class BadRequestError(ApiError):
    """The request cannot be decoded."""

    def __init__(self, message: str) -> None:
        super().__init__(400, "BadRequest", message)


class NotFoundError(ApiError):
    """There is no Lease with this name."""

    def __init__(self, name: str) -> None:
        super().__init__(404, "NotFound", f'leases.{GROUP} "{name}" not found')


class ConflictError(ApiError):
    """A precondition of a write does not hold."""

    def __init__(self, name: str, problem: str) -> None:
        super().__init__(409, "Conflict", f'Operation cannot be fulfilled on leases.{GROUP} "{name}": {problem}')


class InvalidError(ApiError):
    """Fields of the Lease, or options of the request, have invalid values."""

    def __init__(self, causes: Mapping[str, str]) -> None:
        problems = "; ".join(f"{name}: {text}" for name, text in causes.items())
        super().__init__(422, "Invalid", f"Lease.{GROUP} is invalid: {problems}", causes)


class UnsupportedMediaTypeError(ApiError):
    """The request's Content-Type is not one of `accepted`."""

    def __init__(self, media_type: str, accepted: tuple[str, ...]) -> None:
        message = f"unsupported media type {media_type!r}; expected {', '.join(accepted)}"
        super().__init__(415, "UnsupportedMediaType", message)


def make_status(status: str) -> dict[str, Any]:
    return {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": status}
