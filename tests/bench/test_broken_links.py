"""What is made of the answers of members whose links break."""

from bench.nodes.broken_links import Results, Trial, shown, summarize_samples


def test_figures_count_leaderless_and_split_brain_seconds() -> None:
    one = [(0.0, 1), (1.0, 1), (2.0, None)]
    other = [(0.0, None), (1.5, 2), (3.0, None)]
    leaders, nobody, two = summarize_samples([one, other], 0.0, 4.0)
    assert (leaders, round(nobody, 2), round(two, 2)) == (2, 1.0, 0.5)


def test_table_shows_min_to_max_range_per_fault() -> None:
    trials = (Trial("etcd", "one link cut", 1, 0.0, 0.0), Trial("etcd", "one link cut", 3, 1.25, 0.0))
    assert "| one link cut " in shown(Results("here", trials))
    assert "1-3 / 0.0-1.2 / 0.0" in shown(Results("here", trials))
