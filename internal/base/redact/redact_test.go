package redact

import (
	"encoding/json"
	"strings"
	"testing"
)

// TestRedact checks that secrets are removed in every form in which they occur in evidence packs, and
// that file paths and error messages are kept.
func TestRedact(t *testing.T) {
	for _, text := range []string{
		`secret: /SECRETqz8b64==`,
		`API_TOKEN=/SECRETqz8b64==`,
		`DB_PASSWORD="/SECRETqz8"`,
		`{"name":"DB_PASSWORD","value":"SECRETqz8"}`,
		`{"name": "DB_PASS", "value": "/SECRETqz8 with \"SECRETqz8\" in it"}`,
		`last-applied: "{\"name\":\"AWS_SECRET\",\"value\":\"SECRETqz8\"}"`,
		`env: [{name: DB_PASSWORD, value: SECRETqz8}]`,
		"- name: DB_PASSWORD\n  value: SECRETqz8",
		`ExecStart=/usr/bin/x --password SECRETqz8 --other y`,
		"- --password\n    - SECRETqz8",
		`["--password", "SECRETqz8", "--x"]`,
		`//nas/etcd /b cifs username=u,pass=SECRETqz8,vers=3 0 0`,
		`//nas/etcd /b cifs username=u,password=/SECRETqz8 0 0`,
		`failed to list *v1.Secret: password: SECRETqz8`,
		`failed to list *v1.Secret: token=SECRETqz8 and secret: SECRETqz8`,
		`core.Secret: SECRETqz8`,
		`*Secret: SECRETqz8`,
		`"secret": "*core.Secret", "token": "SECRETqz8"`,
		`pwd: SECRETqz8`, `{"user":"root","pwd":"SECRETqz8"}`, `x --pwd=SECRETqz8`, `Server=db;User Id=sa;Pwd=SECRETqz8;`, `DSN=db;UID=sa;PWD=SECRETqz8`,
		"- name: DB_PASSWORD # of the shop\n  # since May\n  value: SECRETqz8",
		`aws configure set aws_secret_access_key SECRETqz8`, `REDISCLI_AUTH=SECRETqz8`, `redis-cli -h db AUTH SECRETqz8`,
		`ALTER USER bob PASSWORD 'SECRETqz8';`, `echo SECRETqz8 | sudo -S reboot`, `mysqladmin -u root password SECRETqz8`,
		`sqlcmd -U sa -P SECRETqz8`, `ossutil64 cp a oss://b -k SECRETqz8`,
		// units and environments
		`Environment=ETCD_BACKUP_PASS=SECRETqz8`,
		`Environment="REPO_PASSWORD=correct horse SECRETqz8"`,
		"RESTIC_PASSWORD=correct horse SECRETqz8\nOTHER=x",
		`export MYSQL_PWD='two words SECRETqz8'`,
		`MYSQL_PWD=SECRETqz8 mysqldump --all`,
		`STRIPE_KEY=SECRETqz8`,
		`PGPASSWORD=SECRETqz8`,
		`ETCDCTL_USER=root:SECRETqz8`,
		`ETCDCTL_USER='root:SECRETqz8 and more'`,
		// manifests
		"- name: DB_PASS\n  value: SECRETqz8",
		"- name: 'BACKUP_PASSWORD'\n  value: 'SECRETqz8'",
		"- name: \"BACKUP_PWD\"\n  value: \"two words, SECRETqz8\" # a comment",
		"- value: SECRETqz8\n  name: DB_PASS",
		"- name: DB_PASS\n  value: |-\n    line one\n    SECRETqz8\n  other: x",
		"password: |\n  first\n  SECRETqz8\nother: x",
		"kind: Secret\nmetadata: {name: x}\ndata:\n  anything: SECRETqz8\n",
		"apiVersion: v1\nkind: Secret\nstringData:\n  a: |\n    x\n    SECRETqz8\ntype: Opaque",
		`{"kind":"Secret","data":{"anything":"SECRETqz8"}}`,
		"users:\n- name: admin\n  user:\n    token: SECRETqz8\n",
		"    client-key-data: SECRETqz8",
		"keys:\n- name: key1\n  secret: SECRETqz8==",
		"  - --certificate-key\n  - SECRETqz8",
		"  - --root-password=two words SECRETqz8",
		// quotes
		`{"user":"root","password":"two words SECRETqz8"}`,
		`{"a":["x",{"password":"two \"words\" SECRETqz8"}]}`,
		`{"msg":"{\"password\":\"two words SECRETqz8\"}"}`,
		`2026-01-01T00:00:00Z stderr F {"level":"info","cfg":"{\"password\":\"two words SECRETqz8\",\"x\":1}"}`,
		`password: 'SECRETqz8'`,
		`password: 'it''s SECRETqz8'`,
		`token: 'SECRETqz8'`,
		`{'user': 'root', 'password': 'two words SECRETqz8'}`,
		`:password => 'SECRETqz8'`,
		`password = two words SECRETqz8`,
		`{"passwords":["one","SECRETqz8"]}`,
		// addresses
		`redis://:SECRETqz8@10.0.0.1:6379`,
		`mongodb://root:p@ss/SECRETqz8@10.0.0.1:27017`,
		`root:SECRETqz8@tcp(10.0.0.1:3306)/kine`,
		`https://nas/x?token=SECRETqz8&y=1`,
		`https://b.s3.amazonaws.com/x?X-Amz-Signature=SECRETqz8&X-Amz-Date=1`,
		`//nas/x /b cifs username=u%SECRETqz8,vers=3 0 0`,
		// command lines
		`etcdctl --user=root:SECRETqz8 endpoint health`,
		`etcdctl --user root:SECRETqz8 endpoint health`,
		`etcdctl user add root:SECRETqz8`,
		`curl -u admin:SECRETqz8 https://10.0.0.1/`,
		`curl -H "X-Vault-Token: SECRETqz8" https://10.0.0.1/`,
		`curl -H 'Authorization: Bearer SECRETqz8' https://10.0.0.1/`,
		`sshpass -p 'SECRETqz8' ssh root@10.0.0.1`,
		`mysqldump -u root -pSECRETqz8 kine`,
		`docker login -u me -p SECRETqz8 registry`,
		`openssl rsa -passin pass:SECRETqz8`,
		`redis-cli -h x -a SECRETqz8 ping`,
		"etcdctl --user root \\\n  --password \\\n  SECRETqz8", "x --password \\\r\n\t'two SECRETqz8'", "x --password=\\\nSECRETqz8",
		"etcdctl --user \\\n  root:SECRETqz8", "ipmitool -U a \\\n  -P \\\n  SECRETqz8", "sshpass -p \\\n SECRETqz8 ssh a", "docker login \\\n -p \\\n SECRETqz8",
		`etcdctl user passwd root --interactive=false <<< SECRETqz8`, `docker login --password-stdin <<<"two SECRETqz8"`, `chpasswd <<< 'root:SECRETqz8'`,
		`vault login SECRETqz8`, `vault login -no-print "s.SECRETqz8"`, `vault login token=SECRETqz8`, `vault operator unseal SECRETqz8=`,
		`vault login - <<< SECRETqz8`, `echo SECRETqz8 | vault login -`,
		`password = """SECRETqz8"""`, `password = '''it's SECRETqz8'''`, "password = \"\"\"\none\nSECRETqz8\n\"\"\"\nx = 1", `token = """SECRETqz8`,
		// etcd's log: one line, several, in a container's log, and as its console format
		`{"msg":"recognized and used environment variable","variable-name":"ETCD_DISCOVERY_PASSWORD","variable-value":"SECRETqz8"}`,
		"{}\n" + `{"variable-name":"ETCD_DISCOVERY_PASSWORD","variable-value":"two SECRETqz8"}`,
		"{}\n" + `{"log":"{\"variable-name\":\"ETCD_DISCOVERY_USER\",\"variable-value\":\"root:SECRETqz8\"}\n"}`,
		`info	flags/flag.go:113	recognized	{"variable-name": "ETCD_DISCOVERY_PASSWORD", "variable-value": "SECRETqz8"}`,
		`{"msg":"unrecognized environment variable","environment-variable":"ETCD_ROOT_PASSWORD=SECRETqz8"}`,
		`{"ParameterName":"DbPassword","ParameterValue":"SECRETqz8"}`, `{"secretName":"db","secretValue":"SECRETqz8"}`, `x --username=root:SECRETqz8`,
		// headers
		`Bearer SECRETqz8`,
		`{"headers":{"Authorization":["Basic SECRETqz8"]}}`,
		`authorization: Basic dXNlcjpTRUNSRVRxejg= SECRETqz8`,
		`Cookie: session=SECRETqz8`,
		// other programs' files
		`auth_pass SECRETqz8`,
		`    auth_pass SECRETqz8`,
		`requirepass SECRETqz8`,
		`stats auth admin:SECRETqz8`,
		`machine api login bob password SECRETqz8`,
		"machine api\n  login bob\n  password SECRETqz8\n",
		`{"auths":{"https://index.docker.io/v1/":{"auth":"SECRETqz8"}}}`,
		`admin:$apr1$SECRETqz8$SECRETqz8`,
		`root:$6$SECRETqz8$SECRETqz8:19000:0:99999:7:::`,
		`aws_secret_access_key = SECRETqz8`,
		`{"private_key":"-----BEGIN PRIVATE KEY-----\nSECRETqz8\n-----END PRIVATE KEY-----\n"}`,
		"-----BEGIN EC PRIVATE KEY-----\nSECRETqz8",
		"SECRETqz8SECRETqz8SECRETqz8\nSECRETqz8=\n-----END EC PRIVATE KEY-----",
		`ipmitool -H 10.0.0.1 -U admin -P SECRETqz8 power off`,
		`{"fence":["sudo","/usr/bin/ipmitool","-U","admin","-P","SECRETqz8","power","off"]}`,
		`["fence_ipmilan","-a","{node}","-p","SECRETqz8"]`,
		`["sshpass","-p","SECRETqz8","ssh","bmc"]`,
		`7z a -pSECRETqz8 a.7z a`, `zip -P SECRETqz8 a.zip a`, `mongodump -u a -p SECRETqz8`, `ldapsearch -D cn=a -w SECRETqz8`,
		`openssl enc -aes-256-cbc -k SECRETqz8 -in a`, `curl -uadmin:SECRETqz8 x`, `lftp -u a,SECRETqz8 nas`,
		`echo root:SECRETqz8 | chpasswd`, `echo "SECRETqz8" | etcdctl user add root --interactive=false`,
		`mc alias set s3 https://minio AKID SECRETqz8`, `OBS_SK=SECRETqz8`,
		`CREATE USER a IDENTIFIED BY 'SECRETqz8';`, `ALTER USER a WITH PASSWORD 'SECRETqz8';`,
		`curl -H 'Authorization: token SECRETqz8' x`,
		`https://qyapi.weixin.qq.com/cgi-bin/webhook/send?key=SECRETqz8`, `https://open.feishu.cn/open-apis/bot/v2/hook/SECRETqz8`,
		`https://discord.com/api/webhooks/1/SECRETqz8`, `https://api.telegram.org/bot1:SECRETqz8/sendMessage`,
		`密码：SECRETqz8`, "db.example.com:5432:shop:admin:SECRETqz8\n", `echo '*:*:*:postgres:SECRETqz8' >~/.pgpass`,
		`<property><password>SECRETqz8</password></property>`,
	} {
		got := string(Secrets([]byte(text)))
		if strings.Contains(got, "SECRETqz8") || !strings.Contains(got, redacted) {
			t.Errorf("%s\nbecomes %s", text, got)
		}
		if again := string(Secrets([]byte(got))); again != got {
			t.Errorf("%s\nbecomes %s\nand then %s", text, got, again)
		}
		if json.Valid([]byte(text)) && !json.Valid([]byte(got)) {
			t.Errorf("%s\nis no longer valid JSON: %s", text, got)
		}
	}
	for _, text := range []string{
		`--tls-private-key-file=/etc/kubernetes/pki/apiserver.key`,
		`--token-auth-file /etc/tokens`,
		"- --enable-bootstrap-token-auth\n    - --etcd-cafile=/etc/kubernetes/pki/etcd/ca.crt",
		`CREDENTIALS_DIR=/etc/credentials`,
		`{"name":"GOMAXPROCS","value":"4"}`,
		`cacher (secrets): unexpected ListAndWatch error: failed to list *core.Secret: unable to transform key "/registry/secrets/default/sealed": identity transformer tried to read encrypted data; reinitializing...`,
		`Failed to watch *v1.Secret: Timeout: Too large resource version: 247, current: 220`,
		`--initial-cluster-token=etcd-cluster-1 --auth-token=simple --auth-token-ttl=300`,
		`Unable to authenticate the request: invalid bearer token, service account token has expired`,
		`error reading token: open /var/run/secrets/kubernetes.io/serviceaccount/token: no such file or directory`,
		`etcdserver: authentication failed, invalid user ID or password`,
		`User "system:node:cp-1" cannot get resource "pods"`,
		`user=system:kube-scheduler`,
		`pods is forbidden: user: system:serviceaccount:kube-system:default`,
		`registry.k8s.io/etcd:3.6.1@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef`,
		`{"level":"warn","msg":"apply request took too long","key":"/registry/secrets/default/a","took":"1.2s"}`,
		`dial tcp 10.0.0.1:2379: connect: connection refused; endpoints https://10.0.0.1:2379,https://10.0.0.2:2379`,
		`google.golang.org/grpc@v1.75.0/server.go:1431`,
		`the server wants basic authentication; client sent bearer token`,
		"volumes:\n- name: token\n  secret:\n    secretName: a\n    defaultMode: 420\n",
		"- name: DB_PASS\n  valueFrom:\n    secretKeyRef: {name: db, key: password}\n",
		"- name: A\n  value: x\n- name: DB_PASS\n  valueFrom: {}\n",
		`PWD=/root`, `"fd00:1234:0:1:2:3:4:5"`, `root:x:0:0:root:/root:/bin/bash`,
		`["ipmitool","-p","623","-f","/etc/salvor/bmc"]`, `openssl req -key ca.key`, `密钥：/etc/salvor/key`,
		`{"variable-name":"ETCD_DATA_DIR","variable-value":"/var/lib/etcd"}`, `x {"variable-name":"ETCD_INITIAL_CLUSTER_TOKEN","variable-value":"one"}`,
		`x {"variable-name":"ETCD_PEER_KEY_FILE","variable-value":"/ssl/peer.key"}`,
		"x --password \\\n  --other y", `vault login failed: permission denied`, `vault login -method=ldap username=bob`, `grep a <<< text`,
		`checks passed: 12, bypass=4`,
		`docker run --user 1000:1000 -p 2379:2379 etcd`,
		`ssh://root@10.0.0.1 sftp://backup@nas/salvor`,
		"tls.crt and --client-key=/etc/kubernetes/pki/etcd/server.key",
	} {
		if got := string(Secrets([]byte(text))); got != text {
			t.Errorf("%s\nbecomes %s", text, got)
		}
	}
}

// TestRedactArgs covers a flag whose value is a separate argument.
func TestRedactArgs(t *testing.T) {
	got := strings.Join(Args([]string{"etcd", "--auth-token", "SECRETqz8", "--root-password=SECRETqz8", "--tls-private-key-file", "/k", "--name", "m"}), " ")
	if want := "etcd --auth-token " + redacted + " --root-password=" + redacted + " --tls-private-key-file /k --name m"; got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

// The classifier of one document is used for the next.
func TestJSONIsRedactedRegardlessOfEarlierDocuments(t *testing.T) {
	for range 3 {
		for doc, want := range map[string]string{`{"mode":"hunter2"}`: `{"mode":"hunter2"}`, `{"password":"hunter2"}`: `{"password":"` + redacted + `"}`} {
			if got := string(Secrets([]byte(doc))); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
}
