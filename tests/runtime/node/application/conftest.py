import importlib

import pytest

from tests.runtime.node.application.package_support import write_package, write_spec
from tests.runtime.node.application.register_support import write_packages


@pytest.fixture(scope="session")
def package(tmp_path_factory):
    directory = tmp_path_factory.mktemp("package")
    write_package(write_spec(directory), directory / "service_elector")
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(directory)
        return importlib.import_module("service_elector")


@pytest.fixture(scope="session")
def register_packages(tmp_path_factory):
    write_packages(directory := tmp_path_factory.mktemp("registers"))
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(directory)
        yield directory
