package host

import (
	"context"
	"os"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
)

// PromotionUnit returns the transient unit in which promote runs after each start of etcd's unit.
func PromotionUnit(etcdUnit string) string {
	return generator.BesideName("elastic-etcd-promote", etcdUnit)
}

// StartPromotion runs this program in the PromotionUnit with args, which are the arguments of a promote command. It
// does nothing if that unit is already running.
func StartPromotion(ctx context.Context, m etcdunit.Manager, etcdUnit string, args, env []string) error {
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	return m.StartBeside(ctx, generator.Beside{
		Unit: etcdUnit, Name: PromotionUnit(etcdUnit),
		Description: "Make the etcd learner of " + etcdUnit + " a voter",
		Command:     append([]string{binary}, args...),
		Environment: env,
	})
}

// IsActiveOrStarting reports whether a unit is running, or is about to start.
func IsActiveOrStarting(s generator.State) bool {
	return s.Active == "active" || s.Active == "activating" || s.Queued
}
