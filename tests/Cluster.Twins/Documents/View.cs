using System.Reflection;

namespace Cluster.Twins.Documents;

/// <summary>The ledger as one version of the class sees it.</summary>
internal sealed class View<T>(ClassVersion version, Ledger ledger) where T : Entity, new()
{
    private readonly Dictionary<string, PropertyInfo> _properties =
        version.Members.ToDictionary(member => member.Slot, member => typeof(T).GetProperty(member.Name)!);

    public ClassVersion Version => version;

    public object? Get(T item, Member member) => _properties[member.Slot].GetValue(item);

    public void Set(T item, Member member, object? value) => _properties[member.Slot].SetValue(item, value);

    /// <summary>A member that the document lacks, or that does not fit, keeps its initializer.</summary>
    public T Load(int id)
    {
        var item = new T { Id = id };
        foreach (var member in version.Members)
        {
            if (ledger.Documents[id].TryGetValue(member.Slot, out var stored) && member.TryLoad(stored, out object? value))
                Set(item, member, value);
        }

        return item;
    }

    public List<T> LoadAll() => [.. ledger.Documents.Keys.Select(Load)];

    public bool Fits(int id) => version.Members.All(member => Fits(id, member));

    /// <summary>The manual leaves a call open if it names a member that does not fit in some document.</summary>
    public bool CanName(params IEnumerable<Member> members) => members.All(member => ledger.Documents.Keys.All(id => Fits(id, member)));

    /// <summary>A replace keeps the members that the class lacks.</summary>
    public void Save(T item)
    {
        ledger.Documents.TryAdd(item.Id, []);
        foreach (var member in version.Members) Save(item, member);
    }

    public void Save(T item, Member member) => ledger.Documents[item.Id][member.Slot] = member.Store(Get(item, member));

    public string Show(T item) => $"{item.Id}({Show(item, version.Members)})";

    public string Show(T item, IEnumerable<Member> members) => string.Join(' ', members.Select(member => Values.Show(Get(item, member))));

    private bool Fits(int id, Member member) =>
        !ledger.Documents[id].TryGetValue(member.Slot, out var stored) || member.TryLoad(stored, out _);
}
