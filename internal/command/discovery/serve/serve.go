// Package serve implements the command "elastic-etcd discovery serve". It runs the HTTP handler of
// package server as a daemon: it opens the listener and the store, writes the log, deletes expired
// tokens, and notifies systemd.
package serve

import (
	"context"
	"net"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/discovery/server"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Run runs the discovery service until ctx is done. It listens before it opens the store, so that a
// wrong address leaves no file behind. Once everything is open it calls confine, which sandboxes
// the process.
func Run(ctx context.Context, o Options, env environ.Vars, log *logrus.Logger, confine func() error) error {
	l, err := listen(o)
	if err != nil {
		return err
	}
	defer l.Close()
	handler, store, err := newHandler(o, env, log)
	if err != nil {
		return err
	}
	defer store.Close()
	if err := probeStore(ctx, store, log); err != nil {
		return err
	}
	if err := confine(); err != nil {
		return err
	}
	if anyoneCanCreate(o, l.Addr()) {
		log.Warnf(openWarning, l.Addr())
	}
	log.Infof("serving discovery at %s://%s from %s", scheme(o), l.Addr(), storeName(o))
	logging.Notify(daemon.SdNotifyReady, "STATUS=serving at "+l.Addr().String())
	defer startWatchdog(store)()
	defer startExpiry(o.Ages, store, handler.Expired, log)()
	context.AfterFunc(ctx, func() { logging.Notify(daemon.SdNotifyStopping) })
	if err := server.Serve(ctx, l, handler); err != nil {
		return exit.Unexpected(err)
	}
	log.Info("stopped")
	return nil
}

const openWarning = "every host that reaches %s can create discovery tokens. To restrict that, " +
	"set --new-token-file=FILE or --trusted-ca-file=FILE, or listen on a loopback address"

// anyoneCanCreate reports whether every host on the network can create tokens.
func anyoneCanCreate(o Options, at net.Addr) bool {
	tcp, isTCP := at.(*net.TCPAddr)
	return isTCP && !tcp.IP.IsLoopback() && o.NewTokenFile == "" && o.TrustedCAFile == ""
}
