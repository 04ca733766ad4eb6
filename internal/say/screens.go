package say

// screens are the words around a diagnosis and a plan on a terminal.
var screens = map[string]entry{
	"screen.cause":      {"Cause", "根因"},
	"screen.members":    {"MEMBERS", "成员"},
	"screen.findings":   {"FINDINGS", "诊断结果"},
	"screen.candidates": {"POSSIBLE DATA SOURCES", "可用的数据来源"},
	"screen.allowed":    {"DO", "可以做"},
	"screen.forbidden":  {"DO NOT", "不要做"},
	"screen.unknown":    {"NOT KNOWN", "未知"},
	"screen.next":       {"NEXT", "下一步"},
	"screen.plan":       {"PLAN", "方案"},
	"screen.steps":      {"STEPS", "步骤"},
	"screen.warnings":   {"BEFORE YOU AGREE", "同意之前请注意"},
	"screen.asked":      {"YOU WILL BE ASKED", "将会询问"},
	"screen.silent":     {"caused by %[1]s", "由 %[1]s 引起"},
	"screen.hazards": {
		"after a restore: %[1]s (--verbose tells more)",
		"恢复之后：%[1]s（--verbose 可看详情）"},
	"screen.hidden": {
		"Findings caused by these: %[1]s (--verbose shows them).",
		"由上述问题引起的其他结果：%[1]s 项（用 --verbose 查看）。"},
	"screen.same": {"same on %[1]s", "%[1]s 同样如此"},
	"screen.more": {
		"%[1]s more are older or unusable: --verbose shows them, --source takes any.",
		"另有 %[1]s 个更旧或不可用：用 --verbose 查看，可用 --source 指定任意一个。"},
	"screen.more-names": {"%[1]s and %[2]s more", "%[1]s 等，另有 %[2]s 个"},
	"screen.tells":      {"%[1]s. To find out: %[2]s.", "%[1]s。查明方法：%[2]s。"},

	"column.member":    {"member", "成员"},
	"column.host":      {"host", "主机"},
	"column.state":     {"state", "状态"},
	"column.cluster":   {"cluster ID", "集群 ID"},
	"column.revision":  {"revision", "revision"},
	"column.position":  {"term/index", "term/index"},
	"column.candidate": {"candidate", "候选"},
	"column.age":       {"age", "距今"},
	"column.integrity": {"integrity", "完整性"},
	"column.loss":      {"loss", "丢失"},
	"column.why":       {"why", "原因"},
	"column.time":      {"time (UTC)", "时间（UTC）"},
	"column.took":      {"took", "耗时"},
	"column.step":      {"step", "步骤"},
	"column.result":    {"result", "结果"},
	"column.check":     {"check", "检查项"},
	"column.found":     {"found", "实际情况"},
	"column.finding":   {"finding", "发现"},
	"column.evidence":  {"evidence", "证据"},
	"column.weight":    {"weight", "级别"},

	"screen.revision":    {"revision %[1]s", "revision %[1]s"},
	"screen.age":         {"%[1]s old", "%[1]s前"},
	"screen.age-now":     {"current", "当前"},
	"screen.source":      {"from %[1]s", "数据源 %[1]s"},
	"screen.case":        {"case %[1]s", "case %[1]s"},
	"screen.below":       {"… is %[1]s", "… 代表 %[1]s"},
	"screen.plan-id":     {"plan %[1]s", "方案 %[1]s"},
	"screen.after":       {"after %[1]s", "在 %[1]s 之后"},
	"screen.with":        {"together with %[1]s", "与 %[1]s 同时"},
	"screen.undoes":      {"This plan rolls case %[1]s back: the old folders return to their places.", "本方案回滚 case %[1]s：旧目录放回原位。"},
	"screen.undoes-task": {"This plan takes back what case %[1]s has done.", "本方案撤销 case %[1]s 所做的改动。"},
	"screen.forgets":     {"This plan deletes the backup that was fetched for case %[1]s, which has changed nothing. The backup itself stays in the vault.", "本方案将删除为 case %[1]s 取回的备份，该 case 没有做过任何改动。备份本身仍在备份库中。"},
	"screen.cleans":      {"This plan DELETES the old data that case %[1]s has kept. Afterwards the case cannot be rolled back.", "本方案将删除 case %[1]s 保留的旧数据。此后该 case 无法再回滚。"},

	"ask.loss": {
		"To accept the loss of %[1]s revisions: type %[1]s, or give --accept-loss %[1]s. --yes does not answer this.",
		"是否接受丢失 %[1]s 个 revision：输入 %[1]s，或加 --accept-loss %[1]s。--yes 不会替你回答。"},
	"ask.loss-unknown": {
		"To accept a loss of unknown size: type unknown, or give --accept-loss unknown. --yes does not answer this.",
		"是否接受数量未知的丢失：输入 unknown，或加 --accept-loss unknown。--yes 不会替你回答。"},
	"ask.plain": {
		"One question before it begins: type yes. --yes answers it.",
		"开始之前只问一次：输入 yes。也可用 --yes 直接同意。"},
	"ask.once": {
		"One question before it begins: type yes. --yes answers it, since it is proven that nothing is lost.",
		"开始之前只问一次：输入 yes。因为已证明不会丢失数据，也可用 --yes 直接同意。"},
	"ask.unproven": {
		"No loss is known, but that is not proven. To accept that: type unknown, or give --accept-loss unknown. --yes does not answer this.",
		"未发现丢失，但无法证明。若接受：输入 unknown，或加 --accept-loss unknown。--yes 不会替你回答。"},
	"ask.irreversible": {
		"Your yes also covers steps that Salvor cannot undo: %[1]s.",
		"同意也包括 Salvor 无法撤销的步骤：%[1]s。"},

	"ask.type": {"Carry out this plan? Type yes: ", "执行此方案？请输入 yes："},
	"ask.type-loss": {
		"This plan LOSES %[1]s acknowledged revisions. To accept, type %[1]s: ",
		"此方案会丢失 %[1]s 个已确认的 revision。若接受，请输入 %[1]s："},
	"ask.type-unknown": {
		"How much this plan loses is not known. To accept that, type unknown: ",
		"此方案会丢失多少未知。若接受，请输入 unknown："},
	"ask.type-unproven": {
		"No loss is known, but that is not proven. To accept that, type unknown: ",
		"未发现丢失，但无法证明。若接受，请输入 unknown："},
	"ask.type-files": {"Write these files? Type yes: ", "写入这些文件？请输入 yes："},
	"ask.type-host-key": {
		"Is it the one that the machine itself shows? Type yes to accept it: ",
		"与该机器上显示的指纹一致吗？若接受，请输入 yes："},
	"host-key.shown":      {"%s shows the host key", "%s 出示的主机密钥"},
	"host-key.accepted":   {"%s: accepted %s %s", "%s：已接受 %s %s"},
	"host-key.known":      {"%s: nothing to accept, its host key is known", "%s：主机密钥已知，无需再接受"},
	"host-key.known-but":  {"%s: its host key is known; but %s", "%s：主机密钥已知；但%s"},
	"host-key.same-flags": {"where a host key is not known: give `salvor known-hosts accept` the same%s", "若主机密钥未知：请执行 `salvor known-hosts accept`，并带上相同的参数%s"},
	"ask.again": {
		"Not done yet. Type %[1]s in full to agree, or no to stop: ",
		"尚未执行。若同意，请完整输入 %[1]s；输入 no 则停止："},

	"error.cancelled": {"cancelled", "已取消"},

	"changed.new":    {"new: %[1]s", "新出现：%[1]s"},
	"changed.over":   {"no longer found: %[1]s (%[2]s)", "已不再出现：%[1]s（%[2]s）"},
	"changed.member": {"%[1]s was %[2]s and is %[3]s", "%[1]s 原为“%[2]s”，现为“%[3]s”"},
	"changed.source": {"the data would come from %[1]s now", "数据现在会取自 %[1]s"},
	"changed.now":    {"now: %[1]s", "现在：%[1]s"},

	"span.ms":      {"%[1]s ms", "%[1]s 毫秒"},
	"span.second":  {"%[1]s s", "%[1]s 秒"},
	"span.minutes": {"%[1]s min", "%[1]s 分钟"},
	"span.hours":   {"%[1]s h", "%[1]s 小时"},
	"span.days":    {"%[1]s d", "%[1]s 天"},
	"span.minute":  {"%[1]s min %[2]s s", "%[1]s 分 %[2]s 秒"},
	"span.hour":    {"%[1]s h %[2]s min", "%[1]s 小时 %[2]s 分"},
	"span.day":     {"%[1]s d %[2]s h", "%[1]s 天 %[2]s 小时"},

	// snapshot check; a rung brings its English name along
	"rung.L0":        {"%s", "大小与格式"},
	"rung.L1":        {"%s", "校验和"},
	"rung.L2":        {"%s", "各页结构"},
	"rung.L3":        {"%s", "记录与对象"},
	"rung.L4":        {"%s", "用副本启动真实的 etcd"},
	"rung.passed":    {"passed", "通过"},
	"rung.failed":    {"failed", "失败"},
	"rung.skipped":   {"skipped", "跳过"},
	"rung.at":        {" at byte %s", " 第 %s 字节"},
	"rung.whole":     {"%s: whole, as far as %s proves", "%s：完整（已验证到 %s）"},
	"rung.not-whole": {"%s: NOT whole", "%s：不完整"},
}
