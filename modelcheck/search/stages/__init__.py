"""The methods of the model checker, as stages for `search.plan`. No stage imports or starts another."""
