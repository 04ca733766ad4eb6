package cli

import (
	"fmt"
	"os"
	"sync"

	"github.com/salvor-project/salvor/test/guides"
	"github.com/salvor-project/salvor/test/s3server"
)

// guideShell returns a shell in which salvor runs as the operator, with the files that the setup guide
// asks for and no access key in its environment.
func (o operator) guideShell(names map[string]string) guides.Shell {
	runScript(o.TB, `cd "$1"; cp kubeconfig .kube/config; cp ca.crt .kube; umask 077; mkdir .aws
printf '[salvor]\naws_access_key_id=%s\naws_secret_access_key=%s\n' "$3" "$4" >.aws/credentials
cat >as-operator <<END
#!/bin/sh
exec setpriv --reuid $2 --regid $2 --clear-groups env -i HOME=$1 PATH=/usr/bin:/bin AWS_EC2_METADATA_DISABLED=true $5={} $6 "\$@"
END
chmod +x as-operator; chown -R "$2" .`, o.dir, fmt.Sprint(o.uid), s3server.AccessKey, s3server.SecretKey, faultsEnv, operatorBinary)
	names["/home/bob"] = o.dir
	return guides.Shell{Root: "../..", Dir: o.dir, Salvor: o.at("as-operator"), Names: names, Update: os.Getenv("SALVOR_UPDATE_GUIDES") != ""}
}

func (o operator) followsManualGuide() {
	t, shell := o.TB, o.guideShell(map[string]string{"/mnt/backup": "/mnt/guide"})
	shell.Run(t, "managed-unprotected")
	runUntilCleanup(t, o.command("agent --config "+o.at("salvor-keys/agent/salvor.yaml")))
	waitForMatch(t, pageAt(agentAddress+"/readyz"), "^ok")
	shell.Run(t, "managed-agent-started")
}

// followsDeploymentGuide calls runPod while the guide's command waits for the pod.
func (o operator) followsDeploymentGuide(endpoint, webhook string, runPod func()) {
	t, shell := o.TB, o.guideShell(map[string]string{"profile=salvor": "profile=salvor&" + endpoint, "https://alerts.example/hook": webhook})
	var wg sync.WaitGroup
	wg.Go(func() { shell.Run(t, "managed-image-copied") })
	defer wg.Wait()
	runPod()
}
