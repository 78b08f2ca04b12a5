R"~(
ApplyConfiguration  A mutation that is merged into the object, as by server-side apply.
  expression  CEL expression that builds the fields to set, such as Object{spec: Object.spec{replicas: 3}}.
AuditAnnotation  A note that a policy adds to the audit log.
  key  Name of the note, up to 63 characters. The log shows it after the name of the policy and a slash.
  valueExpression  CEL expression that yields the text. Nothing is logged if it yields null or an empty string.
ExpressionWarning  A probable mistake in one CEL expression of a policy.
  fieldRef  Where the expression is, such as spec.validations[0].expression.
  warning  What is wrong with it, and for which types.
JSONPatch  A mutation in the form of a JSON patch.
  expression  CEL expression that gives a list of operations, such as [JSONPatch{op: "add", path: "/spec/replicas", value: 3}].
MatchCondition  A CEL expression that decides whether a request is looked at.
  name  Name of the condition in logs. No two conditions of the list may share one.
  expression  CEL expression that yields true or false. It sees object, oldObject, request and authorizer, in policies also params.
MatchResources  Which requests a policy or a binding applies to. All criteria must fit.
  namespaceSelector  Labels that the namespace of the object must have. All namespaces if left out; cluster-wide objects other than namespaces always fit.
  objectSelector  Labels that the object must have, before or after the change. All objects if left out. Beware: users can set labels to evade a policy.
  resourceRules  Resources and operations that are covered; one fitting rule is enough. A policy needs at least one, a binding none.
  excludeResourceRules  Resources and operations that are left out, even if resourceRules names them.
  matchPolicy  Equivalent (if left out) also catches requests that reach the same resource through another group or version. Exact does not.
MutatingAdmissionPolicy  Changes objects with CEL expressions before they are validated. It has no effect without a binding.
  spec  The requests that the policy matches, and its mutations.
MutatingAdmissionPolicyBinding  Puts a MutatingAdmissionPolicy into effect, optionally with parameters and for fewer requests.
  spec  The policy, its parameters and the requests.
MutatingAdmissionPolicyBindingList  A list of MutatingAdmissionPolicyBindings.
  items  The MutatingAdmissionPolicyBindings.
MutatingAdmissionPolicyBindingSpec  The policy that a binding applies, with its parameters and requests.
  policyName  Name of the MutatingAdmissionPolicy.
  paramRef  The objects that expressions see as params. The policy runs once for each.
  matchResources  Narrows the requests that the policy matches.
MutatingAdmissionPolicyList  A list of MutatingAdmissionPolicies.
  items  The MutatingAdmissionPolicies.
MutatingAdmissionPolicySpec  The requests that a policy matches, and its mutations.
  paramKind  The kind of the parameter objects, if the policy has any.
  matchConstraints  The resources and operations that the policy applies to. Required.
  variables  Named expressions, which later ones use as variables.NAME.
  mutations  The changes, applied in order. At least one is required.
  failurePolicy  Whether an error in the policy rejects the request (Fail, the default) or is ignored (Ignore).
  matchConditions  CEL expressions that must all be true for the policy to apply. At most 64.
  reinvocationPolicy  IfNeeded runs the policy once more if a later plugin changes the object; Never does not. Required.
MutatingWebhook  A server that may change or reject objects before they are stored.
  name  Unique name with at least two dots, such as defaults.example.com.
  clientConfig  How the API server reaches the webhook.
  rules  Operations and resources for which the webhook is called. One fitting rule is enough.
  failurePolicy  What happens if the webhook cannot be reached or fails: Fail (if left out) rejects the request, Ignore lets it pass.
  matchPolicy  Equivalent (if left out) also catches requests that reach the same resource through another group or version. Exact does not.
  namespaceSelector  Labels that the namespace of the object must have. All namespaces if left out. Exclude the webhook's own, or it may block its own start.
  objectSelector  Labels that the object must have, before or after the change. All objects if left out. Beware: users can set labels to evade the webhook.
  sideEffects  Whether a call changes anything elsewhere. Only None and NoneOnDryRun are accepted.
  timeoutSeconds  How many seconds the API server waits for an answer, from 1 to 30. 10 if left out.
  admissionReviewVersions  Versions of AdmissionReview that the webhook understands, best first. v1 is the usual one.
  reinvocationPolicy  IfNeeded may call the webhook again if others change the object after it. Never (if left out) calls it once.
  matchConditions  Up to 64 CEL conditions that must all be true for the webhook to be called.
MutatingWebhookConfiguration  Registers webhooks that may change objects before they are stored.
  webhooks  The webhooks.
MutatingWebhookConfigurationList  A list of MutatingWebhookConfigurations.
  items  The MutatingWebhookConfigurations.
Mutation  One change that a policy makes.
  patchType  ApplyConfiguration or JSONPatch.
  applyConfiguration  The change, if patchType is ApplyConfiguration.
  jsonPatch  The change, if patchType is JSONPatch.
NamedRuleWithOperations  Operations on resources, if wanted only on objects of certain names.
  resourceNames  Names of the objects that are meant. All if left out.
ParamKind  The kind of object that holds the settings of a policy.
  apiVersion  Group and version of the kind, such as example.com/v1, or v1 for a ConfigMap. It must be given.
  kind  The kind, such as ConfigMap. It must be given.
ParamRef  Which objects hold the settings for a policy. Give either name or selector.
  name  Name of the one object to use.
  namespace  Namespace to look in. If left out, that of the object under review. Must stay empty if the settings are cluster-wide objects.
  selector  Labels of the objects to use; {} takes all. With several, the request must pass with each.
  parameterNotFoundAction  What happens if no such object exists: Allow lets requests pass, Deny leaves them to the failurePolicy of the policy. It must be given.
Rule  Which resources are meant. All criteria must fit.
  apiGroups  API groups of the resources. An empty string is the core group, * means all and must stand alone.
  apiVersions  API versions of the resources, such as v1. * means all and must stand alone.
  resources  Plural names, such as pods or pods/log. * means all without their subresources, */* all with them.
  scope  Whether objects in namespaces, cluster-wide ones or (if left out) both are meant. Namespaces themselves count as cluster-wide.
RuleWithOperations  Which operations on which resources are meant.
  operations  What is done to the object. * means all and must stand alone; CONNECT is for exec, attach, proxy and the like.
ServiceReference  The Service behind which a webhook runs.
  namespace  Namespace of the Service.
  name  Name of the Service.
  path  URL path to call, such as /validate. The root if left out.
  port  Port of the Service, 443 if left out.
TypeChecking  What the API server found when it checked the types in the expressions of a policy.
  expressionWarnings  The probable mistakes. Empty if none was found.
ValidatingAdmissionPolicy  Rules in CEL that objects must satisfy to be accepted. It has no effect until a ValidatingAdmissionPolicyBinding names it.
  spec  The rules, and what they apply to.
  status  Whether the expressions make sense.
ValidatingAdmissionPolicyBinding  Puts a ValidatingAdmissionPolicy into force, if wanted with settings and for some objects only.
  spec  Which policy applies, where and how strictly.
ValidatingAdmissionPolicyBindingList  A list of ValidatingAdmissionPolicyBindings.
  items  The ValidatingAdmissionPolicyBindings.
ValidatingAdmissionPolicyBindingSpec  Where and how strictly a policy applies.
  policyName  Name of the policy. It must be given; the binding does nothing while no such policy exists.
  paramRef  The objects with settings for the policy. Only of use if the policy has a paramKind.
  matchResources  Narrows down what the policy applies to. Everything that the policy covers if left out.
  validationActions  What a violation leads to: Deny rejects, Warn warns the user, Audit notes it in the audit log. At least one is needed; Deny and Warn exclude each other.
ValidatingAdmissionPolicyList  A list of ValidatingAdmissionPolicies.
  items  The ValidatingAdmissionPolicies.
ValidatingAdmissionPolicySpec  The rules of a policy, and the requests that they apply to.
  paramKind  Kind of the objects with settings, which expressions see as params. No settings if left out.
  matchConstraints  Which requests are checked. It must be given, with at least one entry in resourceRules.
  validations  The rules. There must be at least one here or in auditAnnotations.
  failurePolicy  What happens if an expression breaks or the settings are wrong: Fail (if left out) treats it as a violation, Ignore lets the request pass.
  auditAnnotations  Up to 20 notes for the audit log.
  matchConditions  Up to 64 CEL conditions that must all be true for the policy to be applied.
  variables  Named expressions that rules can use as variables.NAME. Each sees only those before it, and matchConditions see none.
ValidatingAdmissionPolicyStatus  What the API server found out about a policy.
  observedGeneration  The metadata.generation that was checked last.
  typeChecking  Probable mistakes in the expressions. Unset until they have been checked.
  conditions  The state of the policy in detail.
ValidatingWebhook  A server that may reject objects before they are stored, but not change them.
  name  Unique name with at least two dots, such as check.example.com.
  clientConfig  How the API server reaches the webhook.
  rules  Operations and resources for which the webhook is called. One fitting rule is enough.
  failurePolicy  What happens if the webhook cannot be reached or fails: Fail (if left out) rejects the request, Ignore lets it pass.
  matchPolicy  Equivalent (if left out) also catches requests that reach the same resource through another group or version. Exact does not.
  namespaceSelector  Labels that the namespace of the object must have. All namespaces if left out. Exclude the webhook's own, or it may block its own start.
  objectSelector  Labels that the object must have, before or after the change. All objects if left out. Beware: users can set labels to evade the webhook.
  sideEffects  Whether a call changes anything elsewhere. Only None and NoneOnDryRun are accepted.
  timeoutSeconds  How many seconds the API server waits for an answer, from 1 to 30. 10 if left out.
  admissionReviewVersions  Versions of AdmissionReview that the webhook understands, best first. v1 is the usual one.
  matchConditions  Up to 64 CEL conditions that must all be true for the webhook to be called.
ValidatingWebhookConfiguration  Registers webhooks that may reject objects before they are stored.
  webhooks  The webhooks.
ValidatingWebhookConfigurationList  A list of ValidatingWebhookConfigurations.
  items  The ValidatingWebhookConfigurations.
Validation  One rule of a policy.
  expression  CEL expression that must be true. It sees object, oldObject, request, params, namespaceObject, variables and authorizer.
  message  What the user reads if the rule fails, in one line. Needed if the expression has line breaks; otherwise the expression is shown if left out.
  reason  Kind of error, which also sets the HTTP status. Only Forbidden, Invalid and RequestEntityTooLarge are accepted. Invalid if left out.
  messageExpression  CEL expression that makes the message, for texts with values in them. It wins over message.
Variable  A named expression for use in the rules of a policy.
  name  Name of the variable. Rules write variables.NAME.
  expression  CEL expression that yields the value.
WebhookClientConfig  How the API server reaches a webhook. Give either url or service.
  url  Address of a webhook outside the cluster. It must begin with https:// and have no user, query or fragment.
  service  The Service of a webhook inside the cluster.
  caBundle  CA certificates, PEM in base64, that vouch for the webhook. The trust store of the API server if left out.
)~"
