"""Distributions of times: their quantiles, their texts, and files of round trips."""

import math
from pathlib import Path
from random import Random
from statistics import NormalDist, fmean, median, stdev

import pytest

from oneleader.sizing.trials.distributions import (
    Constant,
    Distribution,
    DistributionError,
    Empirical,
    Exponential,
    Lognormal,
    Uniform,
    draw,
    format_seconds,
    parse_distribution,
    parse_round_trips,
    read_round_trips,
)


@pytest.mark.parametrize(
    ("text", "wanted"),
    [
        ("1 ms", Constant(0.001)),
        ("0 ms", Constant(0.0)),
        ("250 us .. 1.5 ms", Uniform(0.00025, 0.0015)),
        ("exponential 2 ms", Exponential(0.002)),
        ("exponential 2 ms from 1 s", Exponential(0.002, 1.0)),
        ("lognormal 1 ms, sigma 0.5", Lognormal(0.001, 0.5)),
    ],
)
def test_distribution_round_trips_through_text(text: str, wanted: Distribution) -> None:
    assert parse_distribution(text, "--delay") == wanted
    assert parse_distribution(str(wanted), "--delay") == wanted


@pytest.mark.parametrize(
    "text",
    [
        *("", "1", "2 ms .. 1 ms", "-1 ms", "normal 1 ms", "lognormal 0 ms, sigma 1", "1 mile"),
        *("9" * 400 + " ms", "lognormal 1 ms, sigma 11"),  # they come to infinity
    ],
)
def test_invalid_distribution_is_rejected(text: str) -> None:
    with pytest.raises(DistributionError, match=r"^--delay: "):
        parse_distribution(text, "--delay")


def test_uniform_samples_stay_in_range() -> None:
    random = Random(1)
    sample = [draw(Uniform(1.0, 3.0), random) for _ in range(1000)]
    assert 1.0 <= min(sample) < 1.05 < 2.95 < max(sample) <= 3.0


def test_shifted_exponential_has_expected_mean() -> None:
    random = Random(2)
    sample = [draw(Exponential(0.5, 2.0), random) for _ in range(20_000)]
    assert min(sample) >= 2.0
    assert fmean(sample) == pytest.approx(2.5, abs=4 * 0.5 / math.sqrt(20_000))


def test_lognormal_has_expected_median_and_sigma() -> None:
    random = Random(3)
    sample = [draw(Lognormal(0.01, 0.7), random) for _ in range(20_000)]
    assert median(sample) == pytest.approx(0.01, rel=0.03)
    assert stdev(map(math.log, sample)) == pytest.approx(0.7, rel=0.03)
    assert Lognormal(1.0, 0.5).quantile(0.975) == pytest.approx(math.exp(0.5 * NormalDist().inv_cdf(0.975)))


@pytest.mark.parametrize("one", [Exponential(1.0), Lognormal(1.0, 1.0), Uniform(0.0, 1.0), Empirical((1.0, 2.0))])
def test_extreme_quantiles_are_finite_and_ordered(one: Distribution) -> None:
    assert 0 <= one.quantile(0.0) <= one.quantile(0.5) <= one.quantile(1.0) < math.inf


def test_one_way_delay_is_half_of_round_trip() -> None:
    lines = ["# ping", "", "2", " 1.5 ms", "3000 us", "0.004 s"]
    assert parse_round_trips(lines, "rtt.txt", "--delay").sorted_seconds == pytest.approx(
        (0.00075, 0.001, 0.0015, 0.002)
    )


def test_empirical_distribution_samples_uniformly() -> None:
    random = Random(4)
    drawn = [draw(Empirical((1.0, 2.0, 3.0, 4.0)), random) for _ in range(8000)]
    for value in (1.0, 2.0, 3.0, 4.0):
        assert drawn.count(value) == pytest.approx(2000, abs=4 * math.sqrt(8000 * 0.25 * 0.75))


PINGS = {
    "Linux": """PING 10.0.0.2 (10.0.0.2) 56(84) bytes of data.
64 bytes from 10.0.0.2: icmp_seq=1 ttl=64 time=1.50 ms
From 10.0.0.1 icmp_seq=2 Destination Host Unreachable
64 bytes from 10.0.0.2: icmp_seq=3 ttl=64 time=3 ms

--- 10.0.0.2 ping statistics ---
3 packets transmitted, 2 received, +1 errors, 33% packet loss, time 2003ms
rtt min/avg/max/mdev = 1.500/2.250/3.000/0.750 ms
""",
    "Windows": """
Pinging 10.0.0.2 with 32 bytes of data:
Reply from 10.0.0.2: bytes=32 time<1ms TTL=128
Request timed out.
Reply from 10.0.0.2: bytes=32 time=3ms TTL=128

Ping statistics for 10.0.0.2:
    Packets: Sent = 3, Received = 2, Lost = 1 (33% loss),
Approximate round trip times in milli-seconds:
    Minimum = 1ms, Maximum = 3ms, Average = 2ms
""",
    "Windows in Japan": """
10.0.0.2 に ping を送信しています 32 バイトのデータ:
10.0.0.2 からの応答: バイト数 =32 時間 <1ms TTL=128
10.0.0.2 からの応答: バイト数 =32 時間 =3ms TTL=128

10.0.0.2 の ping 統計:
    パケット数: 送信 = 2、受信 = 2、損失 = 0 (0% の損失)、
ラウンド トリップの概算時間 (ミリ秒):
    最小 = 1ms、最大 = 3ms、平均 = 2ms
""",
}


def test_ping_output_is_parsed(tmp_path: Path) -> None:
    file = tmp_path / "rtt.txt"
    file.write_text(PINGS["Linux"], encoding="utf-8")
    assert read_round_trips(file, "--round-trips").sorted_seconds == pytest.approx((0.00075, 0.0015))
    for system in ("Windows", "Windows in Japan"):
        file.write_text(PINGS[system], encoding="utf-8-sig", newline="\r\n")
        assert read_round_trips(file, "--round-trips").sorted_seconds == pytest.approx((0.0005, 0.0015))


def test_invalid_round_trip_line_is_reported_with_line_number(tmp_path: Path) -> None:
    file = tmp_path / "rtt.txt"
    file.write_text("1.0\n64 bytes from 10.0.0.2\n", encoding="utf-8")
    with pytest.raises(
        DistributionError, match=r"^--round-trips: rtt.txt:2: invalid round-trip time '64 bytes from 10.0.0.2'"
    ):
        read_round_trips(file, "--round-trips")
    file.write_text("# nothing\n", encoding="utf-8")
    with pytest.raises(DistributionError, match="the file has no round-trip times"):
        read_round_trips(file, "--round-trips")
    file.write_bytes(b"1.0\n\xff")
    with pytest.raises(DistributionError, match=r"rtt\.txt: the file is not valid UTF-8"):
        read_round_trips(file, "--round-trips")
    with pytest.raises(DistributionError, match="No such file"):
        read_round_trips(tmp_path / "none", "--round-trips")


@pytest.mark.parametrize(
    ("seconds", "wanted"),
    [
        (0.0, "0 ms"),
        (2.5e-05, "25 us"),
        (0.0015, "1.5 ms"),
        (0.25, "250 ms"),
        (2.0, "2 s"),
        (90.0, "90 s"),
        (600.0, "10 min"),
    ],
)
def test_format_seconds_picks_suitable_unit(seconds: float, wanted: str) -> None:
    assert format_seconds(seconds) == wanted


REPLIES = "".join(f"64 bytes from b: icmp_seq={number} ttl=64 time=1 ms\n" for number in (1, 2, 2, 4, 5))


@pytest.mark.parametrize(
    ("text", "answered"),
    [
        ("1\n2\n", 1),
        (REPLIES, 0.8),
        (REPLIES + "Request timeout for icmp_seq 8\n", 0.5),
        (REPLIES + "10 packets transmitted, 4 received, +1 duplicates, 60% packet loss\n", 0.4),
        (f"PING b\n{REPLIES}11 packets transmitted, 4 packets received, 64% loss\nPING c\n{REPLIES}", 0.5),
        ("Reply from b: time=1ms\nPackets: Sent = 4, Received = 1, Lost = 3 (75% loss)\n", 0.25),
        ("time=1ms\nPakete: Gesendet = 4, Empfangen = 2, Verloren = 2\n (50% Verlust)\n", 0.5),
        (REPLIES + REPLIES.replace("seq=4", "seq=3"), 0.8),
        ("".join(f"icmp_seq={number} time=1 ms\n" for number in (65534, 65535, 0, 1)), 1),
    ],
)
def test_lost_pings_give_the_one_way_loss(text, answered, tmp_path):
    (file := tmp_path / "ping.txt").write_text(text)
    assert (1 - read_round_trips(file, "--round-trips").loss) ** 2 == pytest.approx(answered)


@pytest.mark.parametrize(("missing", "runs"), [((), 1), ((7, 300), 1), ((), 2)])
def test_the_order_of_pings_does_not_change_the_loss(missing, runs, tmp_path):
    lines = [f"icmp_seq={number} time=1 ms\n" for number in range(1, 401) if number not in missing] * runs
    for order in lines, lines[::-1], sorted(lines), Random(1).sample(lines, len(lines)):
        (file := tmp_path / "ping.txt").write_text("".join(order))
        assert (1 - read_round_trips(file, "--round-trips").loss) ** 2 == pytest.approx(1 - len(missing) / 400)


def test_a_comment_may_follow_a_time(tmp_path):
    (file := tmp_path / "times.txt").write_text(
        "40  # a to b\n40 ms # was time=90 ms\n  # 9 packets transmitted, 1 received\n"
    )
    delays = read_round_trips(file, "--round-trips")
    assert (delays.quantile(0), delays.quantile(1), delays.loss) == (0.02, 0.02, 0)
