package etcdauth

import "context"

// Applications describes the applications that use a cluster.
type Applications struct {
	Exist   bool     // the cluster has a user other than root, or a key that is not elastic-etcd's
	Clients []string // the names of those users
}

// Applications finds out whether any application uses the cluster. It changes nothing.
func (c *Cluster) Applications(ctx context.Context) (found Applications, err error) {
	all, err := c.List(ctx)
	if err != nil {
		return found, err
	}
	for _, client := range all.Clients {
		found.Clients = append(found.Clients, client.Name)
	}
	err = retry(ctx, "count the keys", func(ctx context.Context) error {
		unused, err := c.isUnused(ctx)
		found.Exist = !unused
		return err
	})
	return found, err
}
