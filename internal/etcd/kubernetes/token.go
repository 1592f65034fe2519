package kubernetes

import (
	"cmp"
	"path"
)

const (
	tokenType             = "kubernetes.io/service-account-token"
	accountNameAnnotation = "kubernetes.io/service-account.name"
	accountUIDAnnotation  = "kubernetes.io/service-account.uid"
)

// account is the ServiceAccount of a token. Kubernetes deletes the token if it is missing, or has another UID.
type account struct{ name, uid string }

func accountOf(secretType string, annotations map[string]string) account {
	if secretType != tokenType {
		return account{}
	}
	return account{annotations[accountNameAnnotation], annotations[accountUIDAnnotation]}
}

// accountAsOwner refers to the account by its key until Kubernetes has filled in the UID.
func (o Object) accountAsOwner() Owner {
	return Owner{UID: cmp.Or(o.account.uid, o.Prefix()+path.Join("serviceaccounts", o.Namespace, o.account.name))}
}
