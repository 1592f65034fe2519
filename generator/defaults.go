package generator

import (
	"fmt"
	"strings"

	godbus "github.com/godbus/dbus/v5"
)

// DefaultEnvironment returns the variables that systemd gives every service, as systemctl
// show-environment prints them.
func (m *Manager) DefaultEnvironment() (map[string]string, error) {
	text, err := m.conn.GetManagerProperty("Environment")
	if err != nil {
		return nil, fmt.Errorf("ask systemd for its environment: %w", err)
	}
	value, err := godbus.ParseVariant(text, godbus.SignatureOf([]string{}))
	if err != nil {
		return nil, fmt.Errorf("read the environment of systemd: %w", err)
	}
	list, _ := value.Value().([]string)
	env := map[string]string{}
	for _, kv := range list {
		name, value, _ := strings.Cut(kv, "=")
		env[name] = value
	}
	return env, nil
}
