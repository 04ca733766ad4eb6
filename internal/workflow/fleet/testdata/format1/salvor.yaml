cluster: demo
vault:
  targets: [{name: disk, dir: /mnt/backup}]
  trusted: ["salvor-verify-1:3Sos+tcG8/NlkN3e30e8o6zpNs+VuugwFSuhkaymGJw="]
