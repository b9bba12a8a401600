"""What all sessions of one client share."""

from ._session import Session, Settings


class Service:
    """What all sessions of a client share: the settings, the key, and the last notice."""

    def __init__(self, settings: Settings) -> None:
        self._model = Session(settings)  # makes no calls; it has the key, which is read only here
        self.settings = settings
        self.is_closed = False
        self._trouble = ""  # the last notice; empty: all is well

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
