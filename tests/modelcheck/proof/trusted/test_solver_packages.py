"""A solver that does not start gives no verdict, and the message names a version that works."""

import pytest
from packaging.requirements import Requirement

from oneleader.modelcheck.proof.trusted.solver_packages import PACKAGES
from tests.paths import PYTHONPATH, ROOT
from tests.released.places import AB86A01
from tests.support.commands import UNKNOWN, run_cli_process
from tests.support.tools import PROJECT

NO_LIBRARY = "raise OSError('cannot open shared object file')"


@pytest.mark.parametrize("package", PACKAGES)
def test_solver_has_an_upper_bound_and_its_advised_version_is_tested(package):
    declared = map(Requirement, (*PROJECT["dependencies"], *PROJECT["optional-dependencies"]["recheck"]))
    (specifier,) = (requirement.specifier for requirement in declared if requirement.name == package)
    version = PACKAGES[package].tested_version
    assert version in specifier and "<" in {bound.operator for bound in specifier}
    assert f"{package}=={version}" in (ROOT / "constraints.txt").read_text().splitlines()


@pytest.mark.exhaustive_cases("pysat", "z3 in refines", "z3")
@pytest.mark.real_solvers
@pytest.mark.parametrize(
    ("package", "source", "command"),
    [
        ("cvc5", "__version__ = '9'", "recheck certificate"),
        ("python-sat", "", "prove eldest.elect --nodes 2"),
        ("z3-solver", NO_LIBRARY, "prove eldest.elect --nodes 2"),
        ("z3-solver", NO_LIBRARY, "refines production_members --nodes 2"),
    ],
    ids=["cvc5", "pysat", "z3", "z3 in refines"],
)
def test_broken_solver_is_named_with_a_working_version(package, source, command, tmp_path):
    path = tmp_path / f"{PACKAGES[package].module.replace('.', '/')}.py"
    path.parent.mkdir(exist_ok=True)
    path.with_name("__init__.py").touch()
    path.write_text(source)
    result = run_cli_process(*command.split(), cwd=AB86A01, env={"PYTHONPATH": f"{tmp_path}:{PYTHONPATH}"})
    assert result.returncode == UNKNOWN
    assert f"{package}<={PACKAGES[package].tested_version}" in result.stderr
