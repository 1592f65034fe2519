package cli

import (
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/settings"
)

// renewedSettings returns the settings of a start that is to follow, with the certificates from the
// secret in place. read is called again after a renewal, because the settings depend on the files.
func renewedSettings(read func() (settings.Settings, error)) (settings.Settings, error) {
	s, err := read()
	if err != nil {
		return s, err
	}
	renewed, err := renew(s)
	if err != nil || !renewed {
		return s, err
	}
	return read()
}

// renew writes the certificates that are due. A failure does not keep an etcd down that can start
// with those that it has: the timer tries again, and reports it.
func renew(s settings.Settings) (renewed bool, err error) {
	if s.Certs == nil {
		return false, nil
	}
	done, err := s.Certs.Renew(time.Now())
	if err != nil && !s.Certs.Dir.Serves(s.Certs.CAs, time.Now()) {
		return false, exit.WriteFailed(fmt.Errorf("sign this host's certificates: %w", err))
	}
	return len(done) > 0, nil
}
