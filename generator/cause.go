package generator

import "time"

// isAutoRestart reports whether Restart= has caused the last start of a unit. A start by hand resets NRestarts, except
// in some versions of systemd if the unit was stopped during RestartSec=. An automatic restart also differs in that the
// unit is inactive only for an instant.
func isAutoRestart(props map[string]any) bool {
	restarts, _ := props["NRestarts"].(uint32)
	inactiveFor := sinceBoot(props, "InactiveExit") - sinceBoot(props, "InactiveEnter")
	return restarts > 0 && inactiveFor < 5*time.Second
}

// exitedByItself compares times, because the exit status does not tell: in a container, etcd also exits with 0 when it is stopped.
func exitedByItself(props map[string]any) bool {
	exited := sinceBoot(props, "ExecMainExit")
	return exited > 0 && exited <= sinceBoot(props, "ActiveExit")
}

func sinceBoot(props map[string]any, event string) time.Duration {
	micros, _ := props[event+"TimestampMonotonic"].(uint64)
	return time.Duration(micros) * time.Microsecond
}
