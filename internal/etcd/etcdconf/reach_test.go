package etcdconf

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	fixedFile = `ETCD_NAME=n1
ETCD_DATA_DIR=/var/lib/etcd
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.1:2380
ETCD_INITIAL_CLUSTER=n1=http://10.0.0.1:2380
ETCD_INITIAL_CLUSTER_STATE=new
ETCD_PROXY=off
`
	image   = " -v /var/lib/etcd:/var/lib/etcd quay.io/coreos/etcd:v3.5.16 /usr/local/bin/etcd"
	both    = "-e ETCD_INITIAL_CLUSTER -e ETCD_INITIAL_CLUSTER_STATE"
	vouch   = "set ELASTIC_ETCD_WRAPPER_PASSES_ENV=true"
	flatcar = `set -e
for word in "${@}"; do
	if [[ $word =~ ^-?-name=? ]]; then unset ETCD_NAME; break; fi
done
outside="${ETCD_DATA_DIR}"
ETCD_DATA_DIR=/var/lib/etcd
chown -R etcd:etcd ${outside}
/usr/bin/docker rm -f etcd-member || true
/usr/libexec/sdnotify-proxy /run/etcd-notify /usr/bin/docker run --name etcd-member -u $(id -u ${ETCD_USER}):$(id -g ${ETCD_USER}) \
	-v ${outside}:/var/lib/etcd:rw --env-file <(env; echo NOTIFY_SOCKET=/run/etcd-notify) \
	--entrypoint /usr/local/bin/etcd ${ETCD_IMAGE:-quay.io/coreos/etcd:${ETCD_IMAGE_TAG}} "$@"`
)

var firstStart = joiner.EtcdConfig{
	Name: "n1", DataDir: "/var/lib/etcd", InitialAdvertisePeerURLs: []string{"http://10.0.0.1:2380"},
	InitialCluster: []joiner.Peer{{Name: "n1", URLs: []string{"http://10.0.0.1:2380"}}}, InitialClusterState: joiner.StateNew,
}

// wrapped is a unit with a wrapper. In all texts, @ stands for the directory of its files.
type wrapped struct {
	command string // if empty, the script
	script  string
	before  string
	env     map[string]string
}

func (w wrapped) config(t *testing.T) (c Config, dir string) {
	t.Helper()
	dir = t.TempDir()
	fill := strings.NewReplacer("$@", "$@", "{@}", "{@}", "[@]", "[@]", "@", dir).Replace
	for name, content := range map[string]string{
		"wrapper": "#!/bin/bash\n" + w.script + "\n", "inner": "#!/usr/bin/env sh\nexec etcd \"$@\"\n", "python": "#!/usr/bin/python3\n",
		"etcd.env": fixedFile, "etcd.yml": "name: n1\ndata-dir: /var/lib/etcd\n", "tuning.env": "ETCD_HEARTBEAT_INTERVAL=50\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(fill(content)), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	u := generator.Unit{Name: "etcd.service", Command: generator.Split(fill(w.command)), Environment: map[string]string{}}
	if w.command == "" {
		u.Command = []string{dir + "/wrapper"}
	}

	if w.before != "" {
		u.Before = [][]string{generator.Split(fill(w.before))}
	}

	for name, value := range w.env {
		u.Environment[name] = fill(value)
	}

	return OfUnit(u, dir+"/own.env"), dir
}

func TestDecisionReaches(t *testing.T) {
	for _, w := range []wrapped{
		{command: "/usr/bin/etcd"},
		{command: "/opt/etcd-v3.5.16"},
		{command: "/usr/bin/ionice -c2 -n0 nice -n -5 /usr/bin/etcd"},
		{command: `/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd"`},
		{command: "/usr/bin/sudo -E -u etcd /usr/bin/etcd"},
		{command: "/usr/sbin/runuser -u etcd -- etcd"},
		{command: "/usr/bin/podman run --name systemd-etcd --replace --rm --cgroups=split --network host -d --env=ETCD_*" + image},
		{command: "/usr/bin/podman run --env-file @/etcd.env --env ETCD_*" + image},
		{command: "/usr/bin/podman run --env-host my-image"},
		{command: "/usr/bin/docker run --env-file=@/etcd.env " + both + image},
		{command: "/usr/bin/docker run --env-file=@/etcd.env --env-file=@/own.env" + image},
		{command: "/usr/bin/docker run --env-file=@/etcd.env -e ETCD_INITIAL_CLUSTER -e ETCD_INITIAL_CLUSTER_STATE=${ETCD_INITIAL_CLUSTER_STATE}" + image},
		{command: "/usr/bin/docker run --env-file=@/made" + image, before: `/bin/sh -c "env | grep ^ETCD_ >@/made"`},
		{command: "/usr/bin/podman start -a etcd", before: "/usr/bin/podman create --name etcd --env=ETCD_*" + image},
		{script: `exec /usr/bin/etcd "$@"`},
		{script: `etcd --version; until curl -s http://gateway; do sleep 1; n=$((n+1)); done; etcd & wait`},
		{script: `exec "$(dirname "$0")/inner" --log-level warn`},
		{script: "set -a\n[ -f @/missing ] && . @/missing\n. @/tuning.env\nexec gosu etcd etcd"},
		{script: ". @/etcd.env\nset -a\n. @/own.env\nexec etcd"},
		{script: "exec etcd --name n1 --data-dir /var/lib/etcd/"},
		{script: "start() { exec etcd \"${options[@]}\"; }\noptions=(--a=b)\nif ping -c1 x; then options+=(--c=d); fi\ncase ${1:-start} in start) start;; reset) env -i etcd;; esac"},
		{script: "exec docker run --env-file <(env | grep ^ETCD_) etcd /etcd"},
		{script: "for v in ${!ETCD_*}; do pass=\"$pass -e $v\"; done\ndocker run --rm busybox chown 1 /x\ndocker run $pass" + image},
		{script: "docker run" + image + ` --name $ETCD_NAME --initial-advertise-peer-urls $ETCD_INITIAL_ADVERTISE_PEER_URLS --initial-cluster $ETCD_INITIAL_CLUSTER --initial-cluster-state "$ETCD_INITIAL_CLUSTER_STATE"`},
		{script: flatcar, env: map[string]string{"ETCD_DATA_DIR": "/var/lib/etcd"}},
		{script: flatcar, command: "@/wrapper --name n1", env: map[string]string{"ETCD_NAME": "machine-id"}},
		{script: "exec etcd", env: map[string]string{"ETCD_CONFIG_FILE": "@/etcd.yml"}},
	} {
		c, _ := w.config(t)
		if doubt, err := c.trace(firstStart); err != nil || doubt.uncertainty != "" {
			t.Errorf("%+v: %v %s", w, err, doubt.uncertainty)
		}
	}
}

// TestDecisionDoesNotReach also checks that a wrapper that cannot be analyzed stops only a first start, and that the
// operator's confirmation allows nothing but such a wrapper.
func TestDecisionDoesNotReach(t *testing.T) {
	for _, tt := range []struct {
		wrapped
		says string
	}{
		{wrapped{command: "/usr/bin/docker run --env-file=@/etcd.env" + image}, "joins: add " + both + " after docker run in ExecStart="},
		{wrapped{command: `/bin/sh -c "docker pull x; exec nerdctl run --env-file @/etcd.env` + image + `"`}, "add " + both + " after nerdctl run in ExecStart="},
		{wrapped{script: "docker run \\\n --restart=on-failure:5 --env-file=@/etcd.env" + image + ` "$@"`}, "add " + both + " after docker run in @/wrapper:2"},
		{wrapped{command: "/usr/bin/podman run --rm my-image"}, "add --env=ETCD_* after podman run"},
		{wrapped{command: "/usr/bin/docker run -e ETCD_*" + image}, "add -e ETCD_NAME -e ETCD_INITIAL_ADVERTISE_PEER_URLS " + both + " after"},
		{wrapped{command: "/usr/bin/podman run --env-host --env-file @/etcd.env" + image}, "add --env=ETCD_*"},
		{wrapped{command: "/usr/bin/podman run --env=ETCD_* -e ETCD_INITIAL_CLUSTER_STATE=new" + image}, "remove the value after ETCD_INITIAL_CLUSTER_STATE in ExecStart="},
		{wrapped{command: "/usr/bin/podman run --env=ETCD_* -e ETCD_DISCOVERY_SRV=example.org" + image}, "remove ETCD_DISCOVERY_SRV from ExecStart="},
		{wrapped{command: "/usr/bin/podman run --env=ETCD_*" + image + " --initial-cluster n1=x"}, "remove --initial-cluster from ExecStart="},
		{wrapped{command: "/usr/bin/podman run --env=ETCD_*" + image + " --config-file /in/the/image"}, "remove --config-file from ExecStart="},
		{wrapped{command: "/usr/bin/podman run --env=ETCD_* -v /srv:/var/lib/etcd etcd"}, "set ELASTIC_ETCD_DATA_DIR=/srv, which"},
		{wrapped{command: "/usr/bin/nerdctl run --env-file @/etcd.env " + both + " -v data:/var/lib/etcd etcd"}, "(nerdctl volume inspect shows it)"},
		{wrapped{script: ". @/etcd.env\nexec etcd"}, "remove ETCD_INITIAL_CLUSTER from @/etcd.env:4; remove ETCD_INITIAL_CLUSTER_STATE from @/etcd.env:5"},
		{wrapped{script: "export $(grep -v '^#' @/etcd.env | xargs)\n@/inner"}, "remove ETCD_INITIAL_CLUSTER ETCD_INITIAL_CLUSTER_STATE from @/wrapper:2"},
		{wrapped{script: "if [ ! -d /var/lib/etcd/member ]; then\nexport ETCD_INITIAL_CLUSTER_STATE=new\nfi\nexec etcd"}, "remove ETCD_INITIAL_CLUSTER_STATE from @/wrapper:3"},
		{wrapped{script: "exec @/inner --name n2 --initial-cluster n1=http://$(hostname -i):2380"}, "remove --name --initial-cluster from @/inner:2"},
		{wrapped{command: "@/inner --initial-cluster=n1=x"}, "remove --initial-cluster from ExecStart="}, // the unit has no file
		{wrapped{script: "exec etcd --initial-cluster-state existing"}, "remove --initial-cluster-state from @/wrapper:2"},
		{wrapped{script: "exec etcd --config-file @/etcd.yml"}, "remove --config-file from @/wrapper:2, and add ETCD_CONFIG_FILE=@/etcd.yml to"},
		{wrapped{script: "ETCD_CONFIG_FILE=@/etcd.yml etcd"}, "move ETCD_CONFIG_FILE from @/wrapper:2"},
		{wrapped{script: "unset ETCD_INITIAL_CLUSTER\netcd"}, "unset ETCD_INITIAL_CLUSTER in @/wrapper:2 drops variables"},
		{wrapped{command: "/usr/bin/env -i /usr/bin/etcd"}, "env -i in ExecStart= drops variables: remove -i"},
		{wrapped{script: "sudo -u etcd etcd"}, "sudo in @/wrapper:2 drops variables: remove sudo, and set User="},
		{wrapped{script: "su - etcd -c etcd"}, "su with a login shell"},
		{wrapped{command: "/usr/bin/docker start -a etcd"}, vouch},
		{wrapped{command: "/usr/bin/docker compose -f @/compose.yml up"}, vouch},
		{wrapped{script: "docker start -a etcd || docker run --env-file <(env)" + image}, vouch},
		{wrapped{command: "@/python"}, vouch},
		{wrapped{command: "/opt/launcher /usr/bin/etcd"}, vouch},
		{wrapped{script: "exec etcd $(curl http://config)"}, vouch},
		{wrapped{script: "eval \"$(vault env)\"\nexec etcd"}, vouch},
		{wrapped{script: "if then"}, vouch},
		{wrapped{script: "f() { f; f; }\nf\netcd"}, vouch},
		{wrapped{script: "exec $0"}, vouch},
	} {
		c, dir := tt.config(t)
		said, err := fmt.Sprint(c.CheckFirstStart(firstStart)), c.CheckDelivery(firstStart)
		if (err == nil) != (tt.says == vouch) || !strings.Contains(said, strings.ReplaceAll(tt.says, "@", dir)) {
			t.Errorf("%+v: %v, %q, want %q", tt.wrapped, err, said, tt.says)
		}
		c.WrapperPassesEnv = true
		if err := c.CheckFirstStart(firstStart); (err == nil) != (tt.says == vouch) {
			t.Errorf("%+v, with the operator's confirmation: %v", tt.wrapped, err)
		}
	}
}

// TestFileInContainer: the copy of the file reaches a container that mounts it, with the container's paths.
func TestFileInContainer(t *testing.T) {
	const run, rest = "/usr/bin/docker run -v /srv:/var/lib/etcd ", " quay.io/coreos/etcd:v3.5.16 etcd"
	d := firstStart
	d.DataDir = "/srv"
	c, dir := wrapped{command: run + "-v @/etcd.yml:/etcd.yml" + rest + " --config-file /etcd.yml"}.config(t)
	err := c.CheckDelivery(d)
	for _, step := range []string{"add ETCD_CONFIG_FILE=" + dir + "/etcd.yml to", "add -e ETCD_CONFIG_FILE after", "add -v /run/elastic-etcd:/run/elastic-etcd:ro after"} {
		if err == nil || !strings.Contains(err.Error(), step) {
			t.Errorf("%v, want %q", err, step)
		}
	}

	c, _ = wrapped{command: run + "-e ETCD_CONFIG_FILE -v /run/elastic-etcd:/run/elastic-etcd:ro" + rest, env: map[string]string{"ETCD_CONFIG_FILE": "@/etcd.yml"}}.config(t)
	out, err := c.Deliver(d, FilesOf("", "etcd.service"))
	if merged := string(out.Merged); err != nil || !strings.Contains(merged, "data-dir: /var/lib/etcd\n") || !strings.Contains(merged, "initial-cluster-state: new") {
		t.Errorf("after these steps: %v, %v, and the copy is:\n%s", c.CheckDelivery(d), err, merged)
	}

	if err := c.CheckDelivery(firstStart); err == nil || !strings.Contains(err.Error(), "set ELASTIC_ETCD_DATA_DIR=/srv") {
		t.Errorf("with a data dir that the container does not use: %v", err)
	}
}

func TestSettingsBehindWrappers(t *testing.T) {
	for _, tt := range []struct {
		wrapped
		name, dataDir, version string
		delivered              string // as ETCD_DATA_DIR
	}{
		{wrapped{script: "docker run --env-file=@/etcd.env" + image}, "n1", "/var/lib/etcd", "3.5.16", "/var/lib/etcd"},
		{wrapped{script: "docker run --env-file=@/etcd.env -v /srv:/var -v /ssd:/var/lib:Z etcd:v3.5"}, "n1", "/ssd/etcd", "", ""},
		{wrapped{command: "/usr/bin/podman run --env=ETCD_* --mount type=bind,src=/ssd,dst=/data registry.k8s.io/etcd:3.6.4-0 etcd", env: map[string]string{"ETCD_DATA_DIR": "/data"}}, "", "/ssd", "3.6.4", "/data"},
		{wrapped{script: flatcar, env: map[string]string{"ETCD_NAME": "n2", "ETCD_DATA_DIR": "/ssd", "ETCD_IMAGE_TAG": "v3.6.16"}}, "n2", "/ssd", "3.6.16", "/ssd"},
		{wrapped{script: "cd /srv\nexec etcd --name n3 --data-dir data"}, "n3", "/srv/data", "", ""},
		{wrapped{script: "exec etcd --config-file=@/etcd.yml"}, "n1", "/var/lib/etcd", "", ""},
	} {
		c, _ := tt.config(t)
		if c.Get("name") != tt.name || c.Path("data-dir") != tt.dataDir || c.ImageVersion() != tt.version {
			t.Errorf("%+v: name %q, data dir %q, version %q", tt.wrapped, c.Get("name"), c.Path("data-dir"), c.ImageVersion())
		}
		resume := joiner.EtcdConfig{Name: tt.name, DataDir: tt.dataDir, InitialClusterState: joiner.StateExisting}
		if d, err := c.Deliver(resume, Files{}); err != nil || d.Variables.DataDir != tt.delivered {
			t.Errorf("%+v: a resume gets %+v, %v", tt.wrapped, d.Variables, err)
		}
	}
}

// TestForwardedFlags checks that flags which a script merely passes on are removed from ExecStart=.
func TestForwardedFlags(t *testing.T) {
	_, dir := wrapped{script: flatcar}.config(t)
	line := dir + "/wrapper --name=n1 --initial-cluster n1=http://10.0.0.1:2380 --initial-cluster-state=new"
	u := unitWith(t, line, strings.Fields(line)...)
	u.Environment["ETCD_DATA_DIR"] = "/var/lib/etcd"
	d, err := OfUnit(u, "").Deliver(firstStart, Files{})
	if err != nil || d.Command != dir+`/wrapper "--name=n1"` || !reflect.DeepEqual(d.Variables, firstStart) {
		t.Errorf("%+v, %v", d, err)
	}
}

// TestScriptOfAnotherUser checks that such a script can make root neither run a program nor read a file.
func TestScriptOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT TESTED: it takes root to act as another user")
	}

	c, dir := wrapped{script: "exec /opt/etcd --name=\"$(cat @/secret)\" --data-dir=/root"}.config(t)
	for _, err := range []error{
		os.WriteFile(dir+"/secret", []byte("hidden"), 0o600), os.Chown(dir+"/wrapper", 65534, 65534), os.Chmod(dir, 0o755), os.Chmod(filepath.Dir(dir), 0o755),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}

	c.unit.User = "nobody"
	c = OfUnit(c.unit, "")
	if v, _ := c.Lookup("data-dir"); v.Text != "/root" || !v.Untrusted || c.Get("name") != "" || c.Program() == "/opt/etcd" || len(c.UntrustedFiles()) != 1 {
		t.Errorf("data dir %+v, name %q, program %q, untrusted files %v", v, c.Get("name"), c.Program(), c.UntrustedFiles())
	}
}

func TestDirectoryThatOnlyTheContainerHas(t *testing.T) {
	const podman = "/usr/bin/podman run --env=ETCD_*"
	elsewhere, withWAL := firstStart, firstStart
	elsewhere.DataDir, withWAL.WALDir = "/srv/etcd", "/srv/wal"

	for volume, decision := range map[string]joiner.EtcdConfig{"/srv/etcd:/srv/etcd": elsewhere, "/srv/wal:/srv/wal": withWAL} {
		c, _ := wrapped{command: podman + image}.config(t)
		if err := c.CheckDelivery(decision); err == nil || !strings.Contains(err.Error(), "Volume="+volume) {
			t.Errorf("CheckDelivery() = %v, want it to ask for the volume %s", err, volume)
		}
	}

	diskless, _ := wrapped{command: podman + " quay.io/coreos/etcd:v3.5.16 etcd"}.config(t)
	if err := diskless.CheckDelivery(withWAL); err != nil {
		t.Errorf("CheckDelivery() = %v for a container without volumes, want nil", err)
	}
}

func TestFirstStartNeedsAVolume(t *testing.T) {
	const (
		passes = "/usr/bin/docker run -e ETCD_NAME -e ETCD_INITIAL_ADVERTISE_PEER_URLS " + both
		dir    = " -e ETCD_DATA_DIR"
		volume = " -v /var/lib/etcd:/var/lib/etcd"
		advice = "add" + volume + " after docker run in ExecStart="
	)
	for options, want := range map[string]string{
		dir:                            advice,
		dir + " -v /var/lib/etcd":      advice,
		dir + " --tmpfs /var/lib/etcd": advice,
		dir + volume:                   "",
		dir + " --volumes-from data":   "",
		// The image chooses the directory.
		"":                                advice + ", and pass --data-dir=/var/lib/etcd to etcd",
		" -v /etc/ssl:/etc/ssl:ro":        advice + ", and pass --data-dir=/var/lib/etcd to etcd",
		" -v /var/lib/etcd:/bitnami/etcd": "",
		" -v data:/bitnami/etcd":          "",
	} {
		c, _ := wrapped{command: passes + options + " quay.io/coreos/etcd:v3.5.16 etcd"}.config(t)
		c.WrapperPassesEnv = true // which says nothing about the data
		_, got, _ := strings.Cut(fmt.Sprint(c.CheckFirstStart(firstStart)), ": ")
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("docker run%s (-want +got):\n%s", options, diff)
		}
	}
}
