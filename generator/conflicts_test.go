package generator

import (
	"strings"
	"testing"
)

// TestCheckContainer: a container has only the variables that its options name.
func TestCheckContainer(t *testing.T) {
	const all = "-e ETCD_NAME -e ETCD_INITIAL_ADVERTISE_PEER_URLS -e ETCD_INITIAL_CLUSTER_STATE"
	const image = " -v data:/var/lib/etcd quay.io/coreos/etcd:v3.6.16 /usr/local/bin/etcd"
	for command, says := range map[string]string{
		// the command that podman generates from contrib/quadlet/etcd.container
		"/usr/bin/podman run --name systemd-etcd --cidfile=/run/etcd.cid --replace --rm --cgroups=split --network host --sdnotify=container -d -v /var/lib/etcd:/var/lib/etcd:Z --env=ETCD_* quay.io/coreos/etcd:v3.6.16 /usr/local/bin/etcd": "",
		"/usr/bin/etcd --listen-peer-urls=x":                                                                     "",
		"/usr/lib/flatcar/etcd-wrapper $ETCD_OPTS":                                                               "",
		"/usr/bin/podman start -a etcd":                                                                          "", // it was created with its variables
		"/usr/bin/podman run --rm --env=ETCD_*" + image:                                                          "",
		"/usr/bin/podman run --rm --env ETCD_*" + image:                                                          "",
		"/usr/bin/podman run --rm --env-host" + image:                                                            "",
		"/usr/bin/podman run --rm --env-file=/run/etcd.env" + image:                                              "",
		"/usr/bin/podman run --rm $OPTIONS" + image:                                                              "",
		"/usr/bin/podman run --rm" + image:                                                                       "etcd.service starts etcd by podman run without the variables that say how it joins, so it would bootstrap a cluster of its own: add --env=ETCD_* before the image",
		"/usr/bin/podman run --rm --env=ETCD_NAME=n1" + image:                                                    "--env=ETCD_*",
		"/usr/bin/podman run --rm" + image + " --env=ETCD_*":                                                     "--env=ETCD_*",
		"/usr/bin/podman run --rm my-image":                                                                      "--env=ETCD_*",
		"/usr/bin/docker run --rm " + all + image:                                                                "",
		"/usr/bin/docker run --rm " + strings.TrimPrefix(all, "-e ETCD_NAME ") + " --env=ETCD_NAME=n1 " + image:  "",
		`/bin/sh -c "docker pull x; exec docker run ` + all + image + `"`:                                        "",
		"/usr/bin/docker run --rm -e ETCD_*" + image:                                                             "by docker run without the variables that say how it joins, so it would bootstrap a cluster of its own: add " + all + " before the image",
		`/usr/bin/env A=1 nerdctl run ` + strings.Replace(all, "STATE", "STATE=new", 1) + image:                  "add -e ETCD_INITIAL_CLUSTER_STATE before",
		`/usr/bin/docker run ` + strings.Replace(all, "STATE", "STATE=${ETCD_INITIAL_CLUSTER_STATE}", 1) + image: "",
		`/bin/bash -c "exec docker run --rm` + image + `"`:                                                       "add -e ETCD_NAME",
	} {
		err := unitWith(command, map[string]string{"OPTIONS": "--net host --env='ETCD_*'"}).CheckContainer(decision)
		if says == "" && err != nil || says != "" && (err == nil || !strings.Contains(err.Error(), says)) {
			t.Errorf("%s: %v, want %q", command, err, says)
		}
	}
}
