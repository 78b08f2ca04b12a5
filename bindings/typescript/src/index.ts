/** Starts a Skiff cluster with simulated pods for each test. */
export { Client, type ClientOptions, type ClientRecord, type RecordEntry } from "./client.js";
export { Cluster, startCluster, type Fault } from "./cluster.js";
export { ControlError, type Credentials } from "./control.js";
export type { ClusterOptions } from "./process.js";
