apiVersion: v1
kind: List
items:
  - {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
  - {apiVersion: v1, kind: Namespace, metadata: {name: other}}
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: obsolete, namespace: other}}
  - {apiVersion: v1, kind: Secret, metadata: {name: login, namespace: shop}, stringData: {password: tea}}
  - {apiVersion: v1, kind: ServiceAccount, metadata: {name: ci, namespace: shop}}
  - apiVersion: v1
    kind: Secret
    type: kubernetes.io/service-account-token
    metadata: {name: ci-token, namespace: shop, annotations: {kubernetes.io/service-account.name: ci}}
  - {apiVersion: v1, kind: Secret, metadata: {name: current, namespace: other}}
  - {apiVersion: v1, kind: Service, metadata: {name: front, namespace: shop}, spec: {ports: [{port: 80}]}}
  - apiVersion: v1
    kind: Service
    metadata: {name: displaced, namespace: shop}
    spec: {type: NodePort, ports: [{port: 80, nodePort: 30080}]}
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data, namespace: shop}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web, namespace: shop}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: none}]}}
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: widgets.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {plural: widgets, kind: Widget}
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
  - {apiVersion: example.com/v1, kind: Widget, metadata: {name: blue, namespace: shop}}
