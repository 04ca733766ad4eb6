#!/usr/bin/env bash
# Archives a backup that a released salvor has taken through the API, so that later versions can be tested on it:
#
#   KUBECONFIG=FILE test/e2e/released/managed/keep.sh SALVOR     # writes VERSION.tar.gz next to this script
#
# Use an empty, throwaway API server: the script creates objects, and the archive contains the
# private key for all of the cluster's Secrets. It needs kubectl and age.
set -euo pipefail
salvor=$(realpath "$1") here=$(cd "$(dirname "$0")" && pwd) root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
kubectl config view --kubeconfig "$KUBECONFIG" --minify --flatten >"$root/kubeconfig"
cd "$root"
export HOME=$root KUBECONFIG=$root/kubeconfig
version=$("$salvor" version -o json | sed -n 's/.*"version": *"\([^"]*\)".*/\1/p')

kubectl create namespace shop
kubectl -n shop create secret generic db --from-literal password=example
kubectl -n shop create configmap settings --from-literal greeting=$'你好\n"<world>"'
kubectl -n shop create deployment web --image registry.example/web:v1
kubectl create -f - <<Y
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: orders.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: orders, kind: Order}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
Y
kubectl wait --for condition=Established crd/orders.example.com
kubectl -n shop create -f - <<<'{"apiVersion": "example.com/v1", "kind": "Order", "metadata": {"name": "first"}, "spec": {"number": 9007199254740993}}'

mkdir vault
age-keygen -o identity.txt
cat >salvor.yaml <<Y
cluster: released
managed:
  server: $(kubectl config view -o 'jsonpath={.clusters[0].cluster.server}')
  kubeconfig: $root/kubeconfig
vault:
  recipients: [$(age-keygen -y identity.txt)]
  identity: $root/identity.txt
  signingKey: $root/sign.key
  targets: [{name: disk, dir: $root/vault}]
Y
"$salvor" vault init
"$salvor" backup --prove
sed -i "s|$root|ROOT|" salvor.yaml
tar --owner=0 --group=0 --sort=name -cf - salvor.yaml identity.txt sign.key vault | gzip -9n >"$here/$version.tar.gz"
ls -l "$here/$version.tar.gz"
