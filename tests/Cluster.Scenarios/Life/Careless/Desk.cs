using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Careless;

/// <summary>What the careless operator has beside the cluster, for the whole life: files, the store, and a second cluster.</summary>
internal sealed class Desk(Site site) : IDisposable
{
    private int _names;

    public Store Store => site.Store!;

    /// <summary>Null until a mistake has needed it.</summary>
    public Neighbour? Neighbour { get; private set; }

    /// <summary>The authority's file as the applications have it.</summary>
    public string ClientsFile => In("clients.pem");

    /// <summary>The last key that a check has found in the archive, and between which times it was written.</summary>
    public (string Key, DateTime Since, DateTime Until)? Marker { get; set; }

    /// <summary>Before that, no copy of keep is stale.</summary>
    public bool HasRotatedAuthority => File.ReadAllText(Path.Combine(FirstKeep, "authority.pem")) != File.ReadAllText(site.Authority);

    private string FirstKeep => In("first-keep");

    public static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (string file in Directory.GetFiles(from)) File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
    }

    /// <summary>After the founding. A printed command may leave out --keep, so the operator works beside that folder.</summary>
    public void Open()
    {
        Copy(site.Keep, FirstKeep);
        File.Copy(site.Authority, ClientsFile);
        Directory.CreateSymbolicLink(Path.Combine(site.Laptop.Home, "keep"), site.Keep);
    }

    public string NewName(string stem) => $"{stem}-{++_names}";

    /// <summary>All machines see it.</summary>
    public string NewPath(string name) => In($"{++_names}-{name}");

    /// <summary>Returns the path of a new file.</summary>
    public string Write(string name, string content)
    {
        string file = NewPath(name);
        File.WriteAllText(file, content);
        return file;
    }

    public string CopyOfFirstKeep()
    {
        string copy = NewPath("keep");
        Copy(FirstKeep, copy);
        return copy;
    }

    public async Task<Neighbour> NeighbourAsync()
    {
        if (Neighbour is not null) return Neighbour;
        Neighbour = new Neighbour(site.Neighbour, Store.UrlOf("neighbour"), In("neighbours-keep"));
        await Neighbour.FoundAsync();
        return Neighbour;
    }

    public void Dispose() => Neighbour?.Dispose();

    private string In(string name) => Path.Combine(site.Desk, name);
}
