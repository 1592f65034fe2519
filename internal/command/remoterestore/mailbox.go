package remoterestore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"time"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Mailbox has the objects in a token's bucket through which hosts and an operator arrange a restore.
type Mailbox struct {
	store *bucket.Store
	token *tokenstore.Source
	codec rules.Codec
}

// OpenMailbox returns the mailbox of the token in the settings. It sends no request.
func OpenMailbox(s settings.Settings) (*Mailbox, error) {
	store, keys := s.Sources.Bootstrap.Bucket, s.SigningKeys()
	if store == nil || len(keys) == 0 {
		return nil, exit.Usagef("a restore without a login needs a token in a bucket, and the cluster's secret: pass --discovery=s3://... and --secret-file=FILE")
	}
	token, err := tokenstore.Open(store)
	if err != nil {
		return nil, exit.Usagef("--discovery: %w", err)
	}
	token.Keys = func() signed.Keys { return keys }
	return &Mailbox{store, token, rules.Codec{Keys: keys, Token: store.Location().Path()}}, nil
}

// Snapshots returns the snapshots beside the token.
func (m *Mailbox) Snapshots() backup.Bucket { return backup.BucketOfToken(m.store) }

// record is a version of the request.
type record struct {
	rules.Record
	version bucket.Version
}

func (m *Mailbox) parse(o bucket.Object) record {
	if o.Version == bucket.Absent {
		return record{Record: rules.NoRecord}
	}
	return record{m.codec.Record(o.Data, o.Age), o.Version}
}

// read returns the request, and what the bucket says about the members. The rules need them read in this order.
func (m *Mailbox) read(ctx context.Context) (r record, l rules.Life, err error) {
	o, err := m.store.Get(ctx, rules.RequestName, rules.MaxSize)
	if err == nil {
		l.Heartbeat, err = m.token.Heartbeat(ctx)
	}
	if err == nil && !l.Heartbeat.Exists {
		// Without a heartbeat, only snapshots show that the token has had a cluster.
		var found []bucket.Listed
		found, err = m.Snapshots().Objects.List(ctx, 1)
		l.HasSnapshots = len(found) > 0
	}
	return m.parse(o), l, err
}

// replace writes the request by compare-and-swap.
func (m *Mailbox) replace(ctx context.Context, old record, next rules.Request) error {
	return m.store.PutIf(ctx, rules.RequestName, m.codec.SignRequest(next), old.version)
}

func (m *Mailbox) writeOffer(ctx context.Context, o rules.Offer) error {
	digest := sha256.Sum256(fmt.Append(nil, o.Host)) // a name need not be unique, or valid in a bucket
	return m.store.Sub(rules.OffersDir).Put(ctx, fmt.Sprintf("%x.json", digest[:8]), m.codec.SignOffer(o))
}

// Offers returns the valid offers that are younger than maxAge, the latest first.
func (m *Mailbox) Offers(ctx context.Context, maxAge time.Duration) (offers []rules.Offer, err error) {
	const maxListed, maxRead = 10_000, 32 // hosts cannot delete their offers
	dir := m.store.Sub(rules.OffersDir)
	all, err := dir.List(ctx, maxListed)
	if err != nil {
		return nil, err
	}

	slices.SortStableFunc(all, func(a, b bucket.Listed) int { return b.Modified.Compare(a.Modified) })
	for _, listed := range all[:min(len(all), maxRead)] {
		o, err := dir.Get(ctx, listed.Name, rules.MaxSize)
		if err != nil {
			return nil, err
		}
		if o.Age >= maxAge {
			break
		}
		if offer, err := m.codec.Offer(o.Data); err == nil {
			offers = append(offers, offer)
		}
	}

	return offers, nil
}

// answeringMember returns the address of a member of the token's cluster that answers, with or without a quorum, or "".
// It only spares the operator a request that would fail, because the restore has stricter checks.
func answeringMember(o joiner.Observation) string {
	at := ""
	for _, c := range o.Clusters {
		if o.Discovery.LeadsTo(c.ID) {
			at = cmp.Or(at, c.From)
		}
	}

	for _, v := range o.Views {
		if o.Discovery.LeadsTo(v.ClusterID) {
			at = cmp.Or(at, v.From)
		}
	}

	return at
}

// encryptFor encrypts to the recipient of an offer.
func encryptFor(recipient string, plain []byte) ([]byte, error) {
	to, err := age.ParseHybridRecipient(recipient)
	if err != nil {
		return nil, fmt.Errorf("the offer has no valid public key: %w", err)
	}
	wrapped, err := age.EncryptReader(bytes.NewReader(plain), to)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(wrapped)
}

// unwrapFileKey returns an identity that decrypts the snapshot of a request, and no other.
func unwrapFileKey(wrapped []byte, own age.Identity) (age.Identity, error) {
	plain, err := age.Decrypt(bytes.NewReader(wrapped), own)
	if err != nil {
		return nil, fmt.Errorf("decrypt the key in the request: %w", err)
	}
	fileKey, err := io.ReadAll(plain)
	return age.NewInjectedFileKeyIdentity(fileKey), err
}
