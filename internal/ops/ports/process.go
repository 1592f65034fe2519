package ports

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/proc"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// RunsWithPeerCheck reports whether this host's etcd was evidently started with the variables that make it reject an
// application's certificate at its peer port. It needs /proc, so it does not work in a sandbox.
//
// It finds etcd's process by its lock on the database. If that is impossible, as on overlayfs, it examines mainPID
// instead, which is the main process of etcd's unit, or 0.
func RunsWithPeerCheck(own settings.Settings, mainPID int) bool {
	pid := cmp.Or(datadir.Process(own.Policy.DataDir), mainPID)
	if pid == 0 {
		return false
	}

	etcd := proc.Of("", pid)
	env, _ := etcd.Environ() // an empty list proves nothing
	args, _ := etcd.Args()
	return hasPeerCheck(env, args, own.EtcdConf.Get)
}

func hasPeerCheck(env environ.Vars, args []string, configured func(flag string) string) bool {
	mayOverride := func(arg string) bool { // with a file, etcd ignores its variables
		return strings.Contains(arg, "-config-file") || strings.Contains(arg, "-peer-")
	}
	isEtcd := len(args) > 0 && filepath.Base(args[0]) == "etcd" // a wrapper need not pass its variables on
	if !isEtcd || env.Get("ETCD_CONFIG_FILE") != "" || slices.ContainsFunc(args, mayOverride) {
		return false
	}

	has := func(variable, flag string) bool {
		return configured(flag) != "" && env.Get(variable) == configured(flag)
	}
	return has("ETCD_PEER_CERT_ALLOWED_CN", "peer-cert-allowed-cn") &&
		has("ETCD_PEER_TRUSTED_CA_FILE", "peer-trusted-ca-file")
}
