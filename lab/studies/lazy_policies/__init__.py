"""What a policy earns without doing the work: from the grader (`grades`), and from the local verifier (`scores`)."""
