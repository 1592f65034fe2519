package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/sirupsen/logrus"
	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

type fleetLockCmd struct {
	*app
	listen string
}

func fleetLockCommand(a *app) *cli.Command {
	cmd := &fleetLockCmd{app: a}
	return a.command(&cli.Command{
		Name:      "fleetlock",
		Usage:     "tell Zincati when this host may reboot (FleetLock)",
		UsageText: "elastic-etcd fleetlock [--listen ADDRESS] [--unit UNIT] " + globalOptions,
		Description: `It answers the FleetLock protocol for this host only, at a loopback address. A reboot is
granted as by elastic-etcd hold. The next one is granted when this host's etcd is back. Only
root and the users of services may ask, not people who are logged in.

EXAMPLE, in /etc/zincati/config.d/50-etcd.toml:
   updates.strategy = "fleet_lock"
   updates.fleet_lock.base_url = "http://127.0.0.1:8088/"`,
		Flags:  []cli.Flag{&cli.StringFlag{Name: "listen", Destination: &cmd.listen, Usage: "loopback `address` and port", Value: "127.0.0.1:8088"}, a.unitFlag(), a.configFlag()},
		Action: a.changing(cmd.run),
	})
}

func (cmd *fleetLockCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	log, err := newServiceLogger(cmd.logOptions, cmd.stderr)
	if err != nil {
		return err
	}
	l, err := listenLocally(cmd.listen)
	if err != nil {
		return err
	}
	if err := cmd.confine(log, rightsToWatch().alsoWriting(keptIn(cmd.options.HistoryDir))); err != nil {
		return err
	}
	log.Infof("answering FleetLock clients at http://%s", l.Addr())
	notify(daemon.SdNotifyReady)
	return serveFleetLock(ctx, l, log, cmd.ofMember((*host).mayReboot), cmd.ofMember((*host).isBack))
}

// serveFleetLock answers the clients on this host until ctx ends.
func serveFleetLock(ctx context.Context, l net.Listener, log *logrus.Logger, mayReboot, isBack lockQuestion) error {
	s := &http.Server{Handler: onlyServices(fleetLockHandler(log, mayReboot, isBack)), ReadTimeout: lockTime, BaseContext: func(net.Listener) context.Context { return ctx }}
	context.AfterFunc(ctx, func() { s.Close() })
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return exit.Unexpected(err)
	}
	return nil
}

// listenLocally refuses addresses that other hosts reach: each client may keep the members
// of the cluster from a change.
func listenLocally(address string) (net.Listener, error) {
	host, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err != nil || ip == nil || !ip.IsLoopback() {
		return nil, exit.Usagef("--listen=%s is not a loopback address with a port, such as 127.0.0.1:8088", address)
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, exit.Unexpected(err)
	}
	return l, nil
}

// lockTime bounds an answer, and the time of a client to ask. Zincati gives up after 30 s, and
// asks again after some minutes. With members on other continents, a grant takes 5 s.
const lockTime = 10 * time.Second

// lockQuestion answers a FleetLock client. If the answer is no, the plan says why.
type lockQuestion func(ctx context.Context) (yes bool, plan joiner.Plan, err error)

// ofMember connects to the cluster for each question: the settings and the members change.
func (cmd *fleetLockCmd) ofMember(ask func(*host, context.Context) (bool, joiner.Plan, error)) lockQuestion {
	return func(ctx context.Context) (yes bool, plan joiner.Plan, err error) {
		t, err := cmd.etcdUnit(ctx)
		if err != nil {
			return false, plan, err
		}
		defer t.close()
		w, err := cmd.openOwnMember(t, cmd.options.WithoutDeadAfter())
		if err != nil {
			return false, plan, err
		}
		defer w.close()
		w.s.policy.FleetLock = true
		return ask(w, ctx)
	}
}

// mayReboot takes the hold for a FleetLock client.
func (w *host) mayReboot(ctx context.Context) (bool, joiner.Plan, error) {
	plan, err := joiner.RunHold(ctx, w.s.policy, w)
	return plan.Exit == joiner.ExitDone, plan, err
}

// isBack also unlocks, as the protocol says: a client that reports its steady state does not reboot.
func (w *host) isBack(ctx context.Context) (bool, joiner.Plan, error) {
	s, o, err := watchStatus(ctx, w.s.policy, w.Observe)
	if err != nil {
		return false, joiner.Plan{}, err
	}
	back, why := joiner.IsBack(w.s.policy, o)
	if hold := s.Cluster.Hold; !back || hold == nil || hold.Member != s.Self {
		return back, why, nil
	}
	w.s.policy.Releases = true
	plan, err := joiner.RunHold(ctx, w.s.policy, w)
	return plan.Exit == joiner.ExitDone, plan, err
}

// fleetLockHandler answers one question at a time.
func fleetLockHandler(log *logrus.Logger, mayReboot, isBack lockQuestion) http.Handler {
	busy := make(chan struct{}, 1)
	answer := func(ask lockQuestion) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if err := checkLockRequest(r); err != nil {
				refuseLock(w, http.StatusBadRequest, "bad-request", err.Error())
				return
			}
			select {
			case busy <- struct{}{}:
				defer func() { <-busy }()
			default:
				refuseLock(w, http.StatusTooManyRequests, "busy", "another request is being answered")
				return
			}
			ctx, cancel := context.WithTimeout(r.Context(), lockTime)
			defer cancel()
			may, plan, err := ask(ctx)
			switch {
			case err != nil:
				log.Errorf("%s: %v", r.URL.Path, err)
				refuseLock(w, http.StatusInternalServerError, "error", err.Error())
			case !may:
				refuseLock(w, http.StatusConflict, string(plan.Reason), plan.Text)
			}
		}
	}
	mux := http.NewServeMux()
	mux.Handle("POST /v1/pre-reboot", answer(mayReboot))
	mux.Handle("POST /v1/steady-state", answer(isBack))
	return mux
}

// maxLockRequest bounds the body of a request, in bytes.
const maxLockRequest = 4 << 10

// checkLockRequest checks what the protocol demands. A web page cannot send its header.
func checkLockRequest(r *http.Request) error {
	if r.Header.Get("fleet-lock-protocol") != "true" {
		return errors.New("the header fleet-lock-protocol is not true")
	}
	var body struct {
		Client struct{ ID, Group string } `json:"client_params"`
	}
	if err := json.NewDecoder(http.MaxBytesReader(nil, r.Body, maxLockRequest)).Decode(&body); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	if body.Client.ID == "" || body.Client.Group == "" {
		return errors.New("client_params has no id or no group")
	}
	return nil
}

func refuseLock(w http.ResponseWriter, code int, kind, why string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(map[string]string{"kind": kind, "value": why})
}
