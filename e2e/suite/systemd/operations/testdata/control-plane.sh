#!/bin/sh
# Starts a control plane without nodes, which encrypts its Secrets with a key named "old".
# The arguments are further flags of kube-apiserver.
set -eu

openssl genrsa -out sa.key
echo token,admin,1,system:masters >tokens
cat >encryption.yaml <<END
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources: [{resources: [secrets], providers: [{aescbc: {keys: [{name: old, secret: "$(openssl rand -base64 32)"}]}}]}]
END
cat >kubeconfig <<END
apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
users: [{name: admin, user: {token: token}}]
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", insecure-skip-tls-verify: true}}]
END

systemd-run --unit=apiserver --same-dir --property=KillSignal=KILL \
    kube-apiserver "$@" --cert-dir=certs --token-auth-file=tokens \
    --service-account-key-file=sa.key --service-account-signing-key-file=sa.key --service-account-issuer=https://localhost \
    --service-cluster-ip-range=10.96.0.0/24 --encryption-provider-config=encryption.yaml
systemd-run --unit=controllers --same-dir --property=Restart=always kube-controller-manager --kubeconfig=kubeconfig \
    --secure-port=0 --flex-volume-plugin-dir=plugins --leader-elect=false \
    --service-account-private-key-file=sa.key
