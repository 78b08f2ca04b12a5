# The differences between kube-apiserver v1.34 and Skiff that compare.py accepts. A pattern is
# searched for in the line that compare.py would print:
#
#   API_VERSION/KIND SAMPLE FIELD=VALUE | DIFFERENCE
#
# DIFFERENCE is "-CAUSE" for a cause that Skiff lacks, "+CAUSE" for one that only Skiff reports,
# or "PART KUBERNETES -> SKIFF".

# Skiff does what the source of Kubernetes v1.37 does.
version:
- reason: ValidateCSIDriverName now reports an empty name only as required.
  match: ['=(absent|""|\{\}) \| -\S+\.(driver|attacher|drivers\[0\]\.name):FieldValueInvalid$']
- reason: A new ServiceCIDR's status is discarded (ServiceCIDRStatusFieldWiping).
  match: ['/ServiceCIDR s status=.* \| \S+status\S* .* -> "ABSENT"$']
- reason: CSINode has a status, and CSIDriver has preventPodSchedulingIfMissing.
  match:
  - '/CSINode .* \| \w+\.status "ABSENT" -> \{\}$'
  - '/CSIDriver .* \| \S+preventPodSchedulingIfMissing "ABSENT" -> '
- reason: An autoscaler has a generation (HPAGeneration), and its maxReplicas is required.
  match:
  - '/HorizontalPodAutoscaler .* \| \w+\.metadata\.generation "ABSENT" -> 1$'
  - '/HorizontalPodAutoscaler \w metadata.generation=-1 \| code 422 -> 201'
  - '/HorizontalPodAutoscaler .* \| \+spec.maxReplicas:FieldValueRequired$'
- reason: The path of a RuntimeClass's tolerations no longer repeats "tolerations".
  match: ['/RuntimeClass .* \| (-scheduling.tolerations|\+scheduling).tolerations\[']
- reason: An empty attribute or attribute name of a device is invalid instead of required.
  match:
  - 'Attribute="" \| (-\S+Attribute:FieldValueRequired|\+\S+Attribute:FieldValueInvalid)$'
  - '/ResourceSlice \S+ \S+attributes\S+ \| (-\S+\]:FieldValueRequired|\+\S+\]:FieldValueInvalid)$'
- reason: validateDeviceRequest stops at a request that has both exactly and firstAvailable.
  match:
  - '/ResourceClaimTemplate s \S+firstAvailable\S+ \| -\S+firstAvailable\['
  - '/ResourceClaim t \S+exactly\S+ \| -\S+\.exactly\.'
- reason: validateRequestPolicyRange names a default that is out of range, and checks the step.
  match:
  - '/ResourceSlice t \S+\.(default|max)=\S+ \| (-\S+Range.min|\+\S+Range.default):FieldValueInvalid$'
  - '/ResourceSlice t \S+\.step="(0|-1)" \| code \d+ -> 422 '
- reason: Counter sets and devices are now in separate ResourceSlices, and devices may be omitted.
  match:
  - '/ResourceSlice s \S+consumesCounters.* -\S+counterSet:FieldValueInvalid$'
  - '/ResourceSlice s spec.sharedCounters.* \+spec:FieldValueInvalid$'
  - '/ResourceSlice .* \| \w+.spec.devices null -> "ABSENT"$'

# Skiff differs on purpose.
deliberate:
- reason: kube-apiserver closes the connection without a response. Skiff names the mistake.
  match: ['/(Job|CustomResourceDefinition) .* \| code 0 -> 422 ']
- reason: Kubernetes reports these mistakes of the client with 500. Skiff uses a 4xx code.
  match:
  - ' metadata.resourceVersion="7" \| code 500 -> 400$'
  - '/Service \w metadata(\.name)?=\S+ \| code 500 -> 422 '
  - '/Binding absent target\S* \| code 500 -> 422 '
  - ' spec.runtimeClassName=\S+ \| code 500 -> 403$'
- reason: Kubernetes reports a webhook Service's missing name as its namespace, and vice versa.
  match: ['WebhookConfiguration .* \| [-+]\S+service.name(space)?:FieldValueRequired$']
- reason: Skiff checks a policy's types in the write. kube-controller-manager does it afterwards.
  match: ['/ValidatingAdmissionPolicy .* \| \w+.status.(observedGeneration|typeChecking) "ABSENT"']
- reason: Kubernetes records no field managers at all if a discarded condition lacks its type.
  match: [' status=\{"conditions":\[\{\}\]\} \| \w+.metadata.managedFields "ABSENT" -> ']
- reason: A TokenReview's status never repeats the status of the request.
  match: ['/TokenReview  status=.* \| response.status.audiences ']

# The versions do not explain these, and they are not fixed.
unfixed:
- reason: Skiff decodes into protobuf messages, in which an empty list or map is an absent one.
  match:
  - '(=\[\]|\.0=absent) \| \w+.metadata.managedFields.* -> "ABSENT"$'
  - '(=\[\]|\.0=absent) \| -spec.ephemeralContainers\S+:FieldValueForbidden$'
  - '\.policies(=\[\]|\.0=absent) \| code 422 -> 201 '
  - '\.(overhead|dependencies)(=\{\}|\.a=absent) \| code 4\d\d -> 201'
- reason: Kubernetes records a manager for a field that it drops because its gate is off.
  match: ['(\.stopSignal|/Lease s spec.(preferredHolder|strategy))=\S+ \| \w+.metadata.managedFields']
- reason: Both reject a custom object of the wrong kind, but Kubernetes also evaluates its rules.
  match: ['/Widget s kind\S* \| -spec:FieldValueInvalid$']
