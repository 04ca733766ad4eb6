package i18n

// caseTexts are what is said about cases: finding one, going on, going back and cleaning up.
func caseTexts() []entry {
	return []entry{
		{"all members serve, so there is nothing to replace; if the other history does not count, move its files elsewhere", "所有成员都在提供服务，没有需要替换的成员；若不需要另一段历史，请把它的文件移到别处"},
		{"case %s: file does not exist, neither as a path nor below %s", "找不到 case %s：没有该路径，也不在此目录下：%s"},
		{"neither %s nor %s is there, so it is no case folder", "其中既没有 %s 也没有 %s，不是 case 目录"},
		{"(choose another place with --cases)", "（可用 --cases 指定其他位置）"},
		{"these are no facts of Salvor", "这不是 Salvor 的诊断数据"},
		{"there is no %s in it", "其中没有 %s"},
		{"case %s is itself the rollback or clean-up of %s", "case %s 本身就是回滚或清理，针对的是 %s"},
		{"cases were interrupted: ", "个 case 被中断："},
		{"--from needs the name of a case: `salvor cases` lists them", "--from 需要 case 名称：`salvor cases` 列出全部"},
		{"no candidate is called %s: `salvor diagnose` lists them", "没有名为 %s 的数据源：`salvor diagnose` 列出全部"},
		{"plan %s was changed after it was made (its content now hashes to %s): what was reviewed is not what would run", "方案 %s 制定后被改动过（现在的哈希为 %s）：将执行的已不是审阅过的内容"},
		{"stopped at step %s on %s: ", "在 %[2]s 的步骤 %[1]s 处停止："},
		{"nothing is lost: mend the cause, then `salvor resume %s` (or `salvor rollback %s`)", "没有任何丢失：排除原因后执行 `salvor resume %s`（或 `salvor rollback %s`）"},
		{"nothing is lost: mend the cause, then `salvor resume %s`", "没有任何丢失：排除原因后执行 `salvor resume %s`"},
		{"cannot tell whether this step was done; look at the host before you go on", "无法判断该步骤是否已完成；请先检查主机再继续"},
		{"the member ran again after its files were read, and may have taken writes that the image lacks (%s has read them)", "文件被 %s 读取后，该成员又运行过，可能接受了镜像中没有的写入"},
		{"a member exited after it was started: run `salvor recover` to diagnose it again, and to replace it if its data is at fault", "有成员在启动后退出：请执行 `salvor recover` 重新诊断；若是数据有问题，它会替换该成员"},
		{"its files were not replaced: `salvor rollback %s` goes back to what there was, then `salvor recover` looks again at what there is now", "其文件未被替换：先用 `salvor rollback %s` 退回，再用 `salvor recover` 重新诊断"},
		{"verification failed: the cluster is not proven to be well any more: nothing is deleted", "验证未通过：已不能证明集群正常，不删除任何东西"},
		{"case %s has done nothing, and nothing was fetched for it: there is nothing to clean up", "case %s 未做任何改动，也未取回任何数据：无需清理"},
		{"case %s was begun from another machine, as the mirror on %s says: nothing is deleted", "据 %[2]s 上的镜像，case %[1]s 已在另一台机器上开始执行：不删除任何东西"},
		{"cannot be rolled back: %s on %s is not there any more", "无法回滚：%[2]s 上的 %[1]s 已不存在"},
		{"its files have changed since; roll the later case back first", "其文件此后又有改动；请先回滚较晚的 case"},
		{"it has changed nothing", "它未做任何改动"},
		{"step %s has changed the living cluster", "步骤 %s 已改动运行中的集群"},
		{"it stops, moves and holds back nothing", "它没有停止、移走或停用任何东西"},
		{"none of the machines that it has worked on can be reached", "它操作过的机器均无法连接"},
		{"there is nothing to do", "无需任何操作"},
		{"too little could be observed to say", "可观察到的信息太少，无法判断"},
		{"cannot be cleaned of secrets", "无法脱敏"},
	}
}
