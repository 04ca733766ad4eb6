apiVersion: v1
kind: Secret
metadata: {name: $ACCOUNT, namespace: argocd, labels: {argocd.argoproj.io/secret-type: cluster}}
stringData:
  name: $ACCOUNT
  server: $SERVER
  config: '{"bearerToken": "$TOKEN", "tlsClientConfig": {"caData": "$CA", "serverName": "127.0.0.1"}}'
