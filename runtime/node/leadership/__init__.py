"""The application's side of leadership: its running blocks, notifications, hand-over and withdrawal."""
