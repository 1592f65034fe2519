package tokens

import (
	"context"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Delete deletes the token at url and its registrations. It reads the admin secret from secretFile
// or, if that is empty, from the environment.
func Delete(ctx context.Context, url, secretFile string, files etcdapi.TLSFiles, env environ.Vars) error {
	if bucket.IsURL(url) {
		return exit.Usagef("elastic-etcd deletes nothing in a bucket, because the snapshots are stored with the token: " +
			"delete the objects below its URL with the tools of the store")
	}
	token, err := discovery.ParseToken(url)
	if err != nil {
		return exit.Usagef("%w", err)
	}
	secret, err := adminSecret(secretFile, env)
	if err != nil {
		return err
	}
	client, err := serviceClient(files)
	if err != nil {
		return exit.Usagef("%w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := discovery.DeleteToken(ctx, client, token, secret); err != nil {
		return withExitCode(err)
	}
	return nil
}

// adminSecret reads the admin secret from file or, if that is empty, from the environment.
func adminSecret(file string, env environ.Vars) (string, error) {
	if file != "" {
		secret, err := settings.ReadSecret(file)
		if err != nil {
			return "", exit.Usagef("--secret-file: %w", err)
		}
		return secret, nil
	}
	secret := env.Get(environ.DiscoverySecret)
	if secret == "" {
		return "", exit.Usagef("no secret: give --secret-file=FILE, which discovery new --secret-file=FILE wrote, or %s", environ.DiscoverySecret)
	}
	return secret, nil
}
