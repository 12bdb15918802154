using Cluster.Commands.Access;

namespace Cluster.Server.Users;

/// <summary>A user as its connections hold it. A change of its rules holds from their next command on.</summary>
internal sealed class User
{
    public const string SecretName = "(secret)";

    /// <summary>Whoever shows the shared secret could act as a node, and so has all rights.</summary>
    public static readonly User SecretHolder = new(UserRules.Everything(SecretName));

    private volatile UserRules _rules = null!;
    private volatile Permissions? _restrictions;

    public User(UserRules rules) => Rules = rules;

    public UserRules Rules
    {
        get => _rules;
        set => (_rules, _restrictions) = (value, value.Permissions.AllowEverything ? null : value.Permissions);
    }

    /// <summary>Null if the user may do everything. Its commands are then not checked at all.</summary>
    public Permissions? Restrictions => _restrictions;

    public bool IsDeleted { get; set; }
}
