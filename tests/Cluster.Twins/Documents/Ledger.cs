namespace Cluster.Twins.Documents;

/// <summary>The reference of one collection: its values by id and by slot, and its indexes.</summary>
internal sealed class Ledger(Run run, ClassHistory history, string circumstances)
{
    public SortedDictionary<int, Dictionary<string, Stored>> Documents { get; } = [];

    public List<(Member[] Members, bool IsUnique)> Indexes { get; } = [];

    /// <summary>Both instances of the application. Each checks what the other has written.</summary>
    public List<IInstance> Instances { get; } = [];

    public int StepNumber { get; set; }

    /// <summary>Records a step with the history and the indexes of the members that it concerns.</summary>
    public bool Compare(string call, IEnumerable<Member> members, string? expected, string actual, string? detail, string? tally = null)
    {
        var concerned = members.Select(member => member.Slot).Distinct().Select(slot => history.Describe(slot) + IndexesOf(slot));
        string text = $"{circumstances}, step {StepNumber}: {call} {{{string.Join("; ", concerned)}}}";
        tally = tally is null ? null : $"{tally} in a {circumstances.Split(',')[0]}";
        return run.Compare(text, expected, actual, detail, tally, meetsMisreadValues: members.Any(HasNewerSpelling));
    }

    /// <summary>Whether a document has Mail for a member that stores mail.</summary>
    private bool HasNewerSpelling(Member member) => member.JsonName is null
        && Documents.Values.Any(document => document.TryGetValue(member.Slot, out var stored) && stored.Field != member.Field);

    private string IndexesOf(string slot) => Indexes.FindAll(index => index.Members.Any(member => member.Slot == slot)) switch
    {
        [] => "",
        var found => found.Exists(index => index.IsUnique) ? ", unique" : ", indexed",
    };
}

/// <summary>An application with one version of the class. Its methods return false if the store and the ledger have parted.</summary>
internal interface IInstance
{
    Task<bool> InsertAsync(Random random, int count);

    Task<bool> IndexAsync(Random random);

    Task<bool> WriteAsync(Random random);

    Task QueryAsync(Random random);

    /// <summary>Loads these documents, as far as they fit its class.</summary>
    Task<bool> CheckAsync(string after, int[] ids);
}
