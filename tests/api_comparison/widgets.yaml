# Both servers serve this custom kind during the comparison.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: widgets, kind: Widget}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            required: [name]
            x-kubernetes-validations: [{rule: self.replicas != 0}]
            properties:
              name: {type: string, pattern: "^a", maxLength: 5}
              color: {type: string, enum: [red, blue], default: red}
              replicas: {type: integer, minimum: 0, default: 1}
              since: {type: string, format: date-time}
              tags: {type: array, minItems: 1, items: {type: string, minLength: 1}}
              limits: {type: object, maxProperties: 1, additionalProperties: {type: number}}
          status: {type: object, properties: {ready: {type: boolean}}}
