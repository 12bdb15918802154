namespace Cluster.Server.Users;

/// <summary>A user as its connections hold it. A change of its rules holds from their next command on.</summary>
internal sealed class User
{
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
