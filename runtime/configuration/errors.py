"""The exception that every part of the configuration's validation raises."""


class ConfigError(Exception):
    """The configuration is invalid. The message says what is wrong and why."""
