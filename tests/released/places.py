"""The directories that hold the fixtures of each release."""

from pathlib import Path

AB86A01 = Path(__file__).parent / "ab86a01"
DEBF372C = Path(__file__).parent / "debf372c"
V0_2_0 = Path(__file__).parent / "5a99942a"
RELEASES = (AB86A01, DEBF372C, V0_2_0)
