package etcdauth

import (
	"context"
	"fmt"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdconn"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// IgnoreDefectsFlag is the flag for Addition.IgnoresDefects.
const IgnoreDefectsFlag = "ignore-defects"

// checkConfinement refuses a new client whose certificate alone would open the keys of other applications.
func (c *Cluster) checkConfinement(ctx context.Context, a Addition) error {
	defects := accessDefects(c.Status.Cluster)
	i := slices.IndexFunc(defects, func(e joiner.Exposure) bool { return e.Defect.Name == joiner.NestedTxnUnchecked })
	if i < 0 || a.IgnoresDefects {
		return nil
	}

	all, err := c.List(ctx)
	exists := slices.ContainsFunc(all.Clients, func(other Client) bool { return other.Name == a.Client.Name })
	if err != nil || exists || !all.Auth { // each application needs its login before auth can be enabled
		return err
	}

	var foreign string
	err = retry(ctx, "look for the keys of other applications", func(ctx context.Context) (err error) {
		foreign, err = c.foreignKey(ctx, a.Client, all.Clients)
		return err
	})

	d, m := defects[i].Defect, defects[i].Members[0]
	if err != nil || foreign == "" || !c.readsWithoutLogin(ctx, m) {
		return err
	}

	return exit.Refused(fmt.Errorf("nothing was changed: %s could also read and write %q, because etcd %s of member %q has a defect (%s)",
		a.Client.Name, foreign, m.Details.Version, m.Name, d.Reference())).
		WithHintf("upgrade etcd to %s or later; or, if this application may use all keys, run this command again with --%s",
			strings.Join(d.Fixed(), ", "), IgnoreDefectsFlag)
}

// foreignKey returns a key or a prefix of another application that the client is not given, or "".
func (c *Cluster) foreignKey(ctx context.Context, client Client, others []Client) (string, error) {
	for _, other := range others {
		if i := slices.IndexFunc(other.Rights, func(r Right) bool { return !client.Covers(r.Key) }); i >= 0 {
			return other.Rights[i].Key, nil
		}
	}

	own := Client{Rights: append(slices.Clip(client.Rights), Right{Key: ReservedPrefix, Prefix: true})}
	for from := "\x00"; ; {
		found, err := c.client.Get(ctx, from, clientv3.WithFromKey(), clientv3.WithKeysOnly(), clientv3.WithLimit(1))
		if err != nil || len(found.Kvs) == 0 {
			return "", err
		}

		key := string(found.Kvs[0].Key)
		i := slices.IndexFunc(own.Rights, func(r Right) bool { return r.Prefix && strings.HasPrefix(key, r.Key) })
		if i < 0 {
			return key, nil
		}
		if from = clientv3.GetPrefixRangeEnd(own.Rights[i].Key); from == "\x00" { // the prefix reaches to the last key
			return "", nil
		}
	}
}

// readsWithoutLogin tries the defect, because a distribution may have fixed it without a new version number. Only a
// refusal by etcd shows that.
func (c *Cluster) readsWithoutLogin(ctx context.Context, m joiner.Member) bool {
	urls := secureURLs(m)
	if len(urls) == 0 {
		return true
	}

	stranger, err := clientv3.New(etcdconn.Config(urls[0], c.cas.ClientTLS(secret.Client("probe")), etcdconn.NewDialer(c.Status).Dial, maxAnswer))
	if err != nil {
		return true
	}
	defer stranger.Close()

	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	_, err = stranger.Txn(ctx).Then(clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpGet(settledKey, clientv3.WithCountOnly())}, nil)).Commit()
	return !etcdapi.IsDenied(err)
}
