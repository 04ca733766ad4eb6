cluster: demo
vault:
  targets: [{name: disk, dir: /mnt/backup}]
  trusted: ["salvor-verify-1:Sej+fdh0VQQ2spx8U0ph/rb1EKTJNGYCxE6e/cnQixQ="]
