package settings

import (
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// readV3 reads the flags of etcd's v3 discovery.
func readV3(o SourceOptions, _ Settings) (*source, error) {
	conf := o.V3
	switch conf.Endpoints = SplitList(o.V3Endpoints); {
	case conf.Token == "" && len(conf.Endpoints) == 0:
		return nil, nil
	case conf.Token == "":
		return nil, exit.Usagef("--discovery-endpoints needs --discovery-token").About("discovery-endpoints", "discovery-token")
	case len(conf.Endpoints) == 0:
		return nil, exit.Usagef("--discovery-token needs --discovery-endpoints").About("discovery-token", "discovery-endpoints")
	}
	login, err := readDiscoveryUser(o)
	if err != nil {
		return nil, err
	}
	conf.User, conf.Password = login.User, login.Password
	open := func() (discovery.Source, error) { return discovery.NewV3(conf) }
	return &source{BootstrapSource: BootstrapSource{Flag: "--discovery-token", Token: conf.Token, open: open}, bootstraps: true}, nil
}

// readDiscoveryUser reads --discovery-user, as NAME or as etcd's NAME:PASSWORD, and its
// password.
func readDiscoveryUser(o SourceOptions) (etcdapi.Credentials, error) {
	name, inUser, inline := strings.Cut(o.V3.User, ":")
	passwords := []string{o.V3.Password}
	if inline {
		passwords = append(passwords, inUser)
	}
	if file := o.V3PasswordFile; file != "" {
		password, err := boundedfile.Line(file)
		if err != nil {
			return etcdapi.Credentials{}, exit.Usagef("--discovery-password-file: %w", err).About("discovery-password-file")
		}
		passwords = append(passwords, password)
	}
	return discoveryCredentials(name, passwords)
}

// discoveryCredentials pairs a user with the one password that is not empty. It rejects two
// passwords, and a user or a password alone.
func discoveryCredentials(name string, passwords []string) (etcdapi.Credentials, error) {
	login := etcdapi.Credentials{User: name}
	for _, p := range passwords {
		switch {
		case p == "":
		case login.Password != "":
			return login, exit.Usagef("--discovery-user has two passwords: give either --discovery-password-file "+
				"or ELASTIC_ETCD_DISCOVERY_PASSWORD").About("discovery-user", "discovery-password-file")
		default:
			login.Password = p
		}
	}
	if (login.User == "") != (login.Password == "") {
		return login, exit.Usagef("--discovery-user needs a password, and a password needs --discovery-user: give both "+
			"(--discovery-password-file=FILE or ELASTIC_ETCD_DISCOVERY_PASSWORD)").About("discovery-user", "discovery-password-file")
	}
	return login, nil
}
