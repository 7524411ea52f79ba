package api

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

// scope says on whose jobs a call may act that the caller's role lets them make.
type scope uint8

const (
	whole scope = iota // it is about no jobs of anybody: the role decides
	owned              // their own; coordinators on those of their accounts, operators on all
	shown              // their own; of others' as much as the cluster's specification shows
)

// right says who may make a call.
type right struct {
	does   string    // what it does, as denials and docs/rights.md say it
	takes  core.Role // the least that may
	scope  scope
	agents bool // agents may as well, whatever their role

	feedWriters bool // so may the writers of any feed; the handler checks the feed's name
	everybody   bool // anybody at all; takes then says nothing
	controllers bool // controllers alone, for themselves; takes then says nothing
	recorded    bool // in the audit trail, whoever makes it; what takes an operator always is
	aside       bool // what it does no command tells: it is recorded by itself
}

// rights is the one place that decides who may do what: every call is in it, and one that
// is not is refused. docs/rights.md is made of it.
var rights = map[string]right{
	wireconnect.JobServiceSubmitProcedure:     {does: "submit jobs", takes: core.RoleUser},
	wireconnect.JobServiceSubmitEachProcedure: {does: "submit jobs", takes: core.RoleUser},
	wireconnect.JobServiceListProcedure:       {does: "list jobs", takes: core.RoleViewer, scope: shown},
	wireconnect.JobServiceGetProcedure:        {does: "show a job", takes: core.RoleViewer, scope: shown},
	wireconnect.JobServiceWaitProcedure:       {does: "wait for a job", takes: core.RoleViewer, scope: shown},
	wireconnect.JobServiceHistoryProcedure:    {does: "list finished jobs", takes: core.RoleViewer, scope: shown},
	wireconnect.JobServiceEndedProcedure:      {does: "copy the job history", takes: core.RoleViewer, scope: shown},
	wireconnect.JobServiceReportProcedure:     {does: "report usage", takes: core.RoleViewer, scope: shown},
	wireconnect.JobServiceExplainProcedure:    {does: "explain why a job is pending", takes: core.RoleViewer, scope: shown},
	wireconnect.JobServiceExpectedProcedure:   {does: "show expected start times", takes: core.RoleViewer, scope: shown},
	wireconnect.JobServicePrioritiesProcedure: {does: "show priority factors", takes: core.RoleViewer, scope: shown},
	wireconnect.JobServiceLogsProcedure:       {does: "read the output of jobs", takes: core.RoleUser, scope: owned},
	wireconnect.JobServiceCancelProcedure:     {does: "cancel jobs", takes: core.RoleUser, scope: owned},
	wireconnect.JobServiceHoldProcedure:       {does: "hold jobs", takes: core.RoleUser, scope: owned},
	wireconnect.JobServiceReleaseProcedure:    {does: "release jobs", takes: core.RoleUser, scope: owned},
	wireconnect.JobServiceRequeueProcedure:    {does: "requeue jobs", takes: core.RoleUser, scope: owned},
	wireconnect.JobServiceUpdateProcedure:     {does: "update jobs", takes: core.RoleUser, scope: owned},
	wireconnect.JobServiceSuspendProcedure:    {does: "suspend jobs", takes: core.RoleOperator},
	wireconnect.JobServiceResumeProcedure:     {does: "resume jobs", takes: core.RoleOperator},
	wireconnect.JobServiceSignalProcedure:     {does: "send signals to jobs", takes: core.RoleUser, scope: owned},

	wireconnect.JobServicePostStepsProcedure:      {does: "run tasks in their own jobs", takes: core.RoleUser},
	wireconnect.JobServiceFollowStepsProcedure:    {does: "run tasks in their own jobs", takes: core.RoleUser},
	wireconnect.AttachedJobServiceAttendProcedure: {does: "run tasks in their own jobs", takes: core.RoleUser},
	wireconnect.StepLinkServiceOpenProcedure:      {does: "run tasks in their own jobs", takes: core.RoleUser},

	wireconnect.StepServiceListProcedure:   {does: "list job steps", takes: core.RoleViewer, scope: shown},
	wireconnect.StepServiceEndedProcedure:  {does: "copy the history of job steps", takes: core.RoleViewer, scope: shown},
	wireconnect.StepServiceSignalProcedure: {does: "signal or cancel job steps", takes: core.RoleUser, scope: owned},

	wireconnect.HistoryServiceScriptProcedure:      {does: "read the scripts of jobs", takes: core.RoleUser, scope: owned},
	wireconnect.HistoryServicePlanImportProcedure:  {does: "import job history", takes: core.RoleAdmin},
	wireconnect.HistoryServiceImportProcedure:      {does: "import job history", takes: core.RoleAdmin, aside: true},
	wireconnect.HistoryServicePutBatchProcedure:    {does: "copy imported job history", controllers: true},
	wireconnect.HistoryServiceListBatchesProcedure: {does: "copy imported job history", controllers: true},
	wireconnect.HistoryServiceGetBatchProcedure:    {does: "copy imported job history", controllers: true},
	wireconnect.HistoryServiceGetScriptsProcedure:  {does: "copy stored scripts", controllers: true},

	wireconnect.LiveJobServiceNotifyProcedure:           {does: "send messages to jobs", takes: core.RoleUser, scope: owned},
	wireconnect.LiveJobServiceSetStepTimeLimitProcedure: {does: "change the time limit of job steps", takes: core.RoleUser, scope: owned},
	wireconnect.StatisticsServiceResetProcedure:         {does: "reset the statistics of sdiag", takes: core.RoleOperator, aside: true},

	wireconnect.QueueImportServiceListProcedure: {does: "import pending jobs", takes: core.RoleAdmin},
	wireconnect.QueueImportServiceLockProcedure: {does: "import pending jobs", takes: core.RoleAdmin},
	wireconnect.QueueImportServiceTestProcedure: {does: "import pending jobs", takes: core.RoleAdmin},
	wireconnect.QueueImportServiceMoveProcedure: {does: "import pending jobs", takes: core.RoleAdmin},

	wireconnect.NodeServiceListProcedure:            {does: "list nodes", takes: core.RoleViewer},
	wireconnect.NodeServiceGetProcedure:             {does: "show a node", takes: core.RoleViewer},
	wireconnect.NodeServiceDrainProcedure:           {does: "drain nodes", takes: core.RoleOperator},
	wireconnect.NodeServiceResumeProcedure:          {does: "resume nodes", takes: core.RoleOperator},
	wireconnect.JobChangeServiceLastChangeProcedure: {does: "show when the job list changed", takes: core.RoleViewer},

	wireconnect.NodePowerServiceRebootProcedure: {does: "reboot nodes", takes: core.RoleOperator},

	wireconnect.AutomationServicePowerProcedure:       {does: "power nodes up and down", takes: core.RoleOperator},
	wireconnect.AutomationServiceListRunsProcedure:    {does: "list the runs of automations", takes: core.RoleOperator},
	wireconnect.AutomationServiceControlRunsProcedure: {does: "skip and replay the runs of automations", takes: core.RoleOperator},
	wireconnect.NodeAdminServiceRemoveProcedure:       {does: "remove nodes", takes: core.RoleAdmin},

	wireconnect.CertificateServiceRenewProcedure:       {does: "renew a machine's own certificate", takes: core.RoleAdmin, agents: true},
	wireconnect.CertificateServiceRevokeProcedure:      {does: "revoke certificates", takes: core.RoleAdmin},
	wireconnect.CertificateServiceListRevokedProcedure: {does: "list revoked certificates", takes: core.RoleOperator},

	wireconnect.AgentServiceConnectProcedure: {does: "run an agent", takes: core.RoleAdmin, agents: true},

	wireconnect.ClusterServiceStatusProcedure:      {does: "show the cluster status", takes: core.RoleViewer},
	wireconnect.ClusterServiceEventsProcedure:      {does: "watch events", takes: core.RoleViewer, scope: shown},
	wireconnect.SpecServiceGetProcedure:            {does: "read the specification", takes: core.RoleViewer},
	wireconnect.SpecServiceLimitsProcedure:         {does: "list limits", takes: core.RoleViewer, scope: shown},
	wireconnect.SpecServiceSharesProcedure:         {does: "list shares", takes: core.RoleViewer, scope: shown},
	wireconnect.SpecServiceReplaceProcedure:        {does: "change the specification", takes: core.RoleAdmin},
	wireconnect.SpecEditServiceEditProcedure:       {does: "edit the specification", takes: core.RoleUser, recorded: true}, // see mayEdit
	wireconnect.SpecEditServiceResetUsageProcedure: {does: "reset fair-share usage", takes: core.RoleOperator},
	wireconnect.SpecEditServiceReloadProcedure:     {does: "reload the leader's configuration", takes: core.RoleAdmin, aside: true},

	wireconnect.AccessServiceCreateTokenProcedure:  {does: "create tokens (for other users: admin only)", takes: core.RoleViewer, recorded: true},
	wireconnect.AccessServiceListTokensProcedure:   {does: "list tokens (of other users: admin only)", takes: core.RoleViewer},
	wireconnect.AccessServiceRevokeTokenProcedure:  {does: "revoke tokens (of other users: admin only)", takes: core.RoleViewer, recorded: true},
	wireconnect.AccessServiceEnrolProcedure:        {does: "enrol a machine with a join token", everybody: true, recorded: true},
	wireconnect.AccessServiceListEventsProcedure:   {does: "read the audit log", takes: core.RoleAdmin},
	wireconnect.AccessServiceRecordEventsProcedure: {does: "forward audit events to the leader", controllers: true},

	wireconnect.MemberServiceListProcedure:     {does: "list controllers", takes: core.RoleViewer},
	wireconnect.MemberServiceAddProcedure:      {does: "add controllers", takes: core.RoleAdmin, aside: true},
	wireconnect.MemberServicePromoteProcedure:  {does: "promote controllers", takes: core.RoleAdmin, aside: true},
	wireconnect.MemberServiceDemoteProcedure:   {does: "demote controllers", takes: core.RoleAdmin, aside: true},
	wireconnect.MemberServiceRemoveProcedure:   {does: "remove controllers", takes: core.RoleAdmin, aside: true},
	wireconnect.MemberServiceTransferProcedure: {does: "transfer leadership", takes: core.RoleAdmin, aside: true},

	// Everybody's scripts and environments are in a snapshot.
	wireconnect.SnapshotServiceSaveProcedure:    {does: "save a snapshot", takes: core.RoleAdmin, aside: true},
	wireconnect.SnapshotServiceRestoreProcedure: {does: "restore a snapshot", takes: core.RoleAdmin},
	wireconnect.BackupServiceHistoryProcedure:   {does: "back up the job history", takes: core.RoleAdmin, aside: true},
	wireconnect.BackupServicePreviewProcedure:   {does: "preview a restore", takes: core.RoleAdmin},

	wireconnect.PluginServiceListProcedure:         {does: "list plugins", takes: core.RoleViewer},
	wireconnect.PluginServiceShowProcedure:         {does: "show a plugin", takes: core.RoleViewer},
	wireconnect.PluginServiceHistoryProcedure:      {does: "read the plugin history", takes: core.RoleViewer},
	wireconnect.PluginServiceReportShadowProcedure: {does: "read shadow policy reports", takes: core.RoleViewer},
	wireconnect.PluginServiceInstallProcedure:      {does: "install plugins", takes: core.RoleAdmin},
	wireconnect.PluginServiceActivateProcedure:     {does: "activate plugins", takes: core.RoleAdmin},
	wireconnect.PluginServiceDeactivateProcedure:   {does: "deactivate plugins", takes: core.RoleAdmin},
	wireconnect.PluginServiceRollbackProcedure:     {does: "roll plugins back", takes: core.RoleAdmin},
	wireconnect.PluginServiceRemoveProcedure:       {does: "remove plugins", takes: core.RoleAdmin},
	wireconnect.PluginServiceResetProcedure:        {does: "reset plugins", takes: core.RoleAdmin},
	wireconnect.PluginServiceFetchProcedure:        {does: "download plugin modules", takes: core.RoleAdmin, agents: true},
	wireconnect.CycleServiceRecordProcedure:        {does: "record scheduling cycles", takes: core.RoleAdmin},

	wireconnect.DataServiceListFeedsProcedure:  {does: "list data feeds", takes: core.RoleViewer, agents: true},
	wireconnect.DataServiceGetFeedProcedure:    {does: "read a data feed", takes: core.RoleAdmin, feedWriters: true, agents: true},
	wireconnect.DataServicePutFeedProcedure:    {does: "write a data feed", takes: core.RoleAdmin, feedWriters: true},
	wireconnect.DataServiceRemoveFeedProcedure: {does: "remove a data feed", takes: core.RoleAdmin, feedWriters: true},
	wireconnect.DataServiceGetStateProcedure:   {does: "read plugin state", takes: core.RoleAdmin},
	wireconnect.DataServiceClearStateProcedure: {does: "clear plugin state", takes: core.RoleAdmin},
}

// authorize is allow with the permissions that the specification gives to single users.
func (s *Server) authorize(call string, id identity) error {
	err := allow(call, id)
	switch {
	case id.unverified && (writes[call] == submission || call == wireconnect.AccessServiceCreateTokenProcedure):
		return cmp.Or(err, s.accountUnavailable(id.User)) // the account may have been deleted
	case id.unverified && id.User == decimal(id.UID) && err != nil:
		return s.accountUnavailable(id.User) // its name may have a role
	case err == nil || !rights[call].feedWriters || id.User == stranger.User:
		return err
	case len(s.feedPatterns(id)) > 0:
		return nil
	}
	return core.Refuse(core.Denied, "feed_writer_needed", err)
}

// allow returns a Denied error that names what is missing, or nil.
func allow(call string, id identity) error {
	r, known := rights[call]
	switch {
	case !known:
		return core.Refuse(core.Denied, "call_has_no_rule", call)
	case r.everybody, r.controllers && id.controller, !r.controllers && id.Role >= r.takes, r.agents && id.agent != "":
		return nil
	case r.controllers:
		return core.Refuse(core.Denied, "call_for_controllers", id.User, r.does)
	case id.agent != "":
		return core.Refuse(core.Denied, "call_not_for_agents", id.agent, r.does)
	case id.User == stranger.User:
		return core.Refuse(core.Denied, "authentication_required", r.does, r.takes)
	}
	return core.Refuse(core.Denied, "role_required", id.User, r.does, r.takes, id.Role)
}
