package i18n

// sshTexts are what is said about the way to a machine.
func sshTexts() []entry {
	return []entry{
		{"Passphrase of %s: ", "%s 的口令："},
		{"host %s is not reached over SSH", "主机 %s 不通过 SSH 连接"},
		{"one begins with SHA256: and is written as ssh-keygen -l does", "指纹以 SHA256: 开头，格式同 ssh-keygen -l"},
		{"there is no terminal to ask on: add --fingerprint %s once you have compared it", "没有终端，无法询问：核对指纹后，加 --fingerprint %s"},
		{"the machine is not proven to be the one that is meant", "无法确认该机器的身份"},
		{"shows SHA256:%s, not SHA256:%s", "出示的是 SHA256:%s，而不是 SHA256:%s"},
		{"showed the host key %s, which is not known", "出示了未知的主机密钥 %s"},
		{"showed the host key %s, but another one is known for it at %s", "出示了主机密钥 %s，与已有记录不符，见 %s"},
		{"showed the host key %s, which is revoked at %s", "出示了已吊销的主机密钥 %s，见 %s"},
		{"nothing was sent; give the machine a new host key", "未发送任何数据；请为该机器更换主机密钥"},
		{"nothing was sent; either the machine was installed anew or somebody stands in between: find out which, and only then delete that line and run `%s`", "未发送任何数据；可能是机器重装过，也可能存在中间人：查明原因后，再删除该行并执行 `%s`"},
		{"compare it with what `%s` says on the machine itself, then run `%s`", "请在该机器上用 `%s` 核对，然后执行 `%s`"},
		{"the machine accepted no key", "该机器不接受任何密钥"},
		{"name the user in address and the key in identities, or put the key into that user's authorized_keys", "请在 address 中写明用户、在 identities 中写明密钥，或把公钥加入该用户的 authorized_keys"},
		{"the machine fell silent", "该机器不再应答"},
		{"sudo refused", "sudo 被拒绝"},
		{"let %s run commands without a password (a file in /etc/sudoers.d: `%s`), or log in as root", "请允许 %s 免密执行命令（在 /etc/sudoers.d 中写入 `%s`），或以 root 登录"},
		{"the key %s can be read by others: run `%s`", "密钥 %s 可被其他用户读取：请执行 `%s`"},
		{"the key %s needs a passphrase, and there is no terminal to ask on: add it to the agent with `%s`", "密钥 %s 需要口令，但没有终端可供输入：请用 `%s` 加入 ssh-agent"},
		{"the passphrase of %s was wrong %s times", "%s 的口令已输错 %s 次"},
		{"is no address: %s; write it like root@10.0.0.11 or admin@cp-1.example:2222", "不是有效地址：%s；请写成 root@10.0.0.11 或 admin@cp-1.example:2222"},
		{"the port is not a number from 1 to 65535", "端口须为 1 到 65535 的数字"},
		{"the port behind the colon is missing", "冒号后缺少端口"},
		{"the user before the @ cannot be one", "@ 前的用户名无效"},
		{"there is no host that could be reached", "主机名无效"},
		{"it is a URL", "这是 URL"},
	}
}
