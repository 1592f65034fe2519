package etcdauth

import "context"

// Applications is what a cluster knows of those who use it.
type Applications struct {
	Exist   bool     // it has a user other than root, or a key other than ours
	Clients []string // the names of those users
}

// Applications changes nothing.
func (c *Cluster) Applications(ctx context.Context) (found Applications, err error) {
	all, err := c.List(ctx)
	if err != nil {
		return found, err
	}
	for _, client := range all.Clients {
		found.Clients = append(found.Clients, client.Name)
	}
	err = retry(ctx, "count the keys", func(ctx context.Context) error {
		unused, err := c.unused(ctx)
		found.Exist = !unused
		return err
	})
	return found, err
}
