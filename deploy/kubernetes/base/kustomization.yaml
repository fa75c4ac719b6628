# A Ringtide cluster. docs/kubernetes.md explains how to install it and create its secrets.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ringtide
images:
  # Build the image from the Dockerfile, and push it to your registry.
  - name: ringtide
    newName: registry.example.com/ringtide
    newTag: 0.7.0
replicas:
  # At least 3. Before you lower it, remove the highest-numbered nodes from the cluster.
  - name: ringtide
    count: 3
resources:
  - nodes.yaml
  - services.yaml
  - disruption-budget.yaml
  - backup.yaml
configMapGenerator:
  # The generated name changes with the content, which marks the pods as outdated for ../update.sh.
  - name: ringtide
    files:
      - ringtide-cluster.properties
      - ringtide-engine.properties
      - locations.properties
      - configure.sh
      - start.sh
