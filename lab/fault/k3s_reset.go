package fault

// resetCommand clears the setting "server", with which k3s refuses a reset. A reset can hang.
const resetCommand = `timeout -s KILL 120 systemd-cat -t k3s k3s server --server "" --cluster-reset `

// clusterReset runs k3s's reset procedure without its steps for the other servers.
func clusterReset() Fault {
	return serverFault("cluster-reset",
		"run k3s server --cluster-reset and start the server, but leave the other servers as they are",
		resetCommand+`--cluster-reset-restore-path "$SNAPSHOT"`,
		Option{"snapshot", "", "a snapshot on the machine to restore"})
}

// leaveResetFlag asks for a reset in the settings instead of on the command line.
func leaveResetFlag() Fault {
	return serverFault("leave-reset-flag",
		"put cluster-reset into config.yaml; the first server resets once and then refuses to start, and any other refuses at once",
		`grep -q ^cluster-reset: "$CONFIG/config.yaml" || echo 'cluster-reset: true' >>"$CONFIG/config.yaml"`)
}

// failRestore restores an incomplete copy. k3s checks it only after it has moved the data aside.
func failRestore() Fault {
	return serverFault("fail-restore",
		"restore a truncated snapshot, which fails after k3s has renamed the data dir to etcd-old-TIME, and start the server",
		`head -c 100000 "$SERVER/db/etcd/member/snap/db" >/root/truncated-snapshot
		! `+resetCommand+`--cluster-reset-restore-path /root/truncated-snapshot`)
}
