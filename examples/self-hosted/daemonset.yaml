# upgrade.sh fills in the @WORDS@. A rolling update takes the next node only when this node's pod
# is Ready, and only the new Skiff on this node can report that.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: skiff-upgrade-@ROLE@, namespace: kube-system}
spec:
  selector: {matchLabels: {upgrade: @ROLE@}}
  updateStrategy: {rollingUpdate: {maxUnavailable: 1}}
  template:
    metadata: {labels: {upgrade: @ROLE@}}
    spec:
      runtimeClassName: process
      hostPID: true
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      tolerations: [{operator: Exists}]
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - {key: node-role.kubernetes.io/control-plane, operator: @OPERATOR@}
      initContainers:
      - name: replace
        image: none
        command: [sh, -c, 'eval "$SCRIPT"']
        securityContext: {runAsUser: 0, capabilities: {add: [SYS_PTRACE]}}
        env:
        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: INSTALLED, value: "@INSTALLED@"}
        - {name: URL, value: "@URL@"}
        - {name: SHA256, value: "@SHA256@"}
        - {name: SCRIPT, valueFrom: {configMapKeyRef: {name: skiff-upgrade, key: replace.sh}}}
      containers:
      - {name: done, image: none, command: [sleep, infinity]}
