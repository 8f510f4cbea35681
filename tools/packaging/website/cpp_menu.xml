<doxygenlayout version="1.0">
  <navindex>
    <tab type="mainpage" title="Start"/>
    <tab type="classlist" title="Classes"/>
    <tab type="namespacelist" title="Namespaces"/>
    <tab type="filelist" title="Headers"/>
    <tab type="user" url="../reference/cpp.html" title="Back to the manual"/>
  </navindex>
</doxygenlayout>
