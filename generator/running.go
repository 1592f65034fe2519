package generator

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// RunningEtcds returns the sorted names of the running services that start an etcd, judging by their name
// or command.
func (m *Manager) RunningEtcds(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, managerTimeout)
	defer cancel()
	running, err := m.conn.ListUnitsByPatternsContext(ctx, []string{"running"}, []string{"*.service"})
	if err != nil {
		return nil, fmt.Errorf("ask systemd for its services: %w", err)
	}
	var found []string
	for _, service := range running {
		u, err := m.Unit(ctx, service.Name)
		if err != nil {
			return nil, err
		}
		if namedLikeEtcd(u.Name) || runsEtcd(strings.Join(u.Command, " ")) {
			found = append(found, u.Name)
		}
	}
	slices.Sort(found)
	return found, nil
}
