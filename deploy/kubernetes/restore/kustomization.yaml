# The cluster of ../base, with an init container that restores the seeds from a backup. See docs/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
patches:
  - path: nodes.yaml
  # No backup is created or pruned until the operator has checked the restored cluster.
  - target: { kind: CronJob, name: ringtide-backup }
    patch: '[{ "op": "add", "path": "/spec/suspend", "value": true }]'
replacements:
  # The init container uses the same image as the nodes in ../base.
  - source: { kind: StatefulSet, name: ringtide, fieldPath: "spec.template.spec.containers.[name=node].image" }
    targets:
      - select: { kind: StatefulSet, name: ringtide }
        fieldPaths: ["spec.template.spec.initContainers.[name=restore].image"]
