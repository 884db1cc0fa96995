// Package supervisor keeps a plugin running, and calls it. A [Supervisor]
// starts the plugin's process, restarts it with a backoff, and upgrades it.
// Each user of the plugin has an [Assignor], which calls it within deadlines.
//
// # Terms
//
//   - The application is the program that runs the plugin.
//   - A client is the code in the application that runs an assignor, such as a
//     group member.
//   - An image is one version of the plugin's executable, and an instance is
//     one process of an image. An image's current instance gets its new calls.
//   - A client keeps a version running across an upgrade, until the new version
//     has passed a dry run; see [Assignor.Keep]. Several images may therefore
//     run at once.
//   - A dry run is a trial Assign on the client's current group.
//   - A rollback is a return to the version that ran before the last upgrade.
//   - A context can pin a version, which then gets the calls that are made with
//     that context. Any other call goes to the latest version.
//   - The hooks are UserData and OnAssignment. They go to the version that the
//     clients keep, and Timeouts.Notice limits each call.
//   - A plugin's constraints say which members may own each partition. A
//     fallback, the assignor that takes over when the plugin fails, must obey
//     them.
package supervisor
