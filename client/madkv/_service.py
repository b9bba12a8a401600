"""What all sessions of one client share."""

from ._clock import now
from ._session import Session, Settings


class Service:
    """What all sessions of a client share: the settings, the key, and the last notice."""

    def __init__(self, settings: Settings) -> None:
        self._model = Session(settings)  # makes no calls; it has the key, which is read only here
        self.settings = settings
        self.is_closed = False
        self._trouble = ""  # the last notice; empty: all is well
        self._quiet_until = 0.0  # no notice of conflicts is passed on before

    def begin_as_child(self) -> None:
        self._trouble = ""

    def require_open(self) -> None:
        if self.is_closed:
            raise ValueError("the client is closed")

    def new_session(self) -> Session:
        self.require_open()
        return Session(self.settings, self._model)

    def close(self) -> None:
        """Another thread may be cloning the model, so that goes with the last reference."""
        self.is_closed = True

    def tell_of_conflicts(self, line: str) -> None:
        """A crowd of transactions would all say the same."""
        if self.settings.notice is not None and now() >= self._quiet_until:
            self._quiet_until = now() + 10
            self.settings.notice(line)

    def pass_on(self, session: Session) -> None:
        """What the library said. Many sessions wait for the same trouble: each change is told once."""
        while session.notices:
            try:
                said = session.notices.pop(0)
            except IndexError:  # another thread has taken it
                return
            if isinstance(said, KeyboardInterrupt):
                raise said
            trouble = "" if said.startswith("connected again") else said
            last, self._trouble = self._trouble, trouble
            if trouble != last and self.settings.notice is not None:
                self.settings.notice(said)
